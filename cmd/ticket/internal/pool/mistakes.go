package pool

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// checkPaths refuses a value under /dev/ that two jobs could get at once, even in different variables.
// /dev/null is exempt, because it is the natural value for a device that lacks a port.
func (ds Devices) checkPaths() error {
	firstLine := map[string]int{}
	for _, d := range ds {
		if d.Out { // so that it can be replaced, or swap ports with another
			continue
		}
		for _, path := range slices.Compact(slices.Sorted(maps.Values(d.Variables))) {
			if !strings.HasPrefix(path, "/dev/") || path == os.DevNull {
				continue
			}
			if line, isTaken := firstLine[path]; isTaken && !ds.share(path) {
				return fmt.Errorf(`line %d: %s is on line %d too, so two jobs could use it at once: correct the path, `+
					`or if they may, end one of the lines with "# shares %[2]s"`, d.Line, path, line)
			}
			firstLine[path] = d.Line
		}
	}
	return nil
}

// share reports whether a comment says that jobs may use path together. The comment names the path, so that a copied
// line allows nothing more.
func (ds Devices) share(path string) bool {
	return slices.ContainsFunc(ds, func(d Device) bool {
		_, paths, _ := strings.Cut(" "+d.Comment, " shares ")
		return strings.Contains(" "+paths+" ", " "+path+" ") || strings.Contains(" "+paths, " "+path+", ")
	})
}

// IsFileWithVariables reports whether path is a pool file that has variables. Without those, any word is a pool,
// such as the process id in a lock file. A script is none, although "make ENV=prod" is a valid line.
func IsFileWithVariables(path string) bool {
	// Opening a pipe can block, and opening a serial port can reset its board. Files in /proc, some of which block too,
	// have the size 0.
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > fileMaxBytes || info.Mode()&0o111 != 0 {
		return false
	}
	content, err := os.ReadFile(path)
	if err != nil || bytes.HasPrefix(content, []byte("#!")) {
		return false
	}
	devices, err := parse(content)
	return err == nil && len(devices.Variables()) > 0
}
