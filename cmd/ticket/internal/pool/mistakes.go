package pool

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// sharedPaths describes each value under /dev/ that is on several lines, even in different variables.
// /dev/null is exempt, because it is the natural value for a device that lacks a port.
func (ds Devices) sharedPaths() (descriptions []string) {
	lines := map[string][]string{}
	for _, d := range ds {
		for _, value := range slices.Compact(slices.Sorted(maps.Values(d.Variables))) {
			if strings.HasPrefix(value, "/dev/") && value != os.DevNull {
				lines[value] = append(lines[value], strconv.Itoa(d.Line))
			}
		}
	}
	for _, path := range slices.Sorted(maps.Keys(lines)) {
		if len(lines[path]) > 1 {
			descriptions = append(descriptions, fmt.Sprintf("lines %s share %s, so two jobs can use it at once", strings.Join(lines[path], ", "), path))
		}
	}
	return descriptions
}

// IsFileWithVariables reports whether path is a valid pool file that has variables. Without those, any word is a pool,
// such as the process id in a lock file.
func IsFileWithVariables(path string) bool {
	// Opening a pipe can block, and opening a serial port can reset its board. Files in /proc, some of which block too,
	// have the size 0.
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	file := File{Path: path}
	return file.Read() == nil && len(file.Devices.Variables()) > 0
}
