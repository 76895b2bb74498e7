package pool

import (
	"fmt"
	"io"
	"os"
	"regexp"
)

// fileMaxBytes stops ticket from reading a wrong file, such as /dev/zero, without end.
const fileMaxBytes = 1 << 20

// File is the last valid reading of a pool's file.
type File struct {
	Path    string
	Devices Devices
	isPipe  bool // or anything else that cannot be read twice
}

// appendedOut matches a comment to which somebody has appended "out", perhaps with a further comment.
var appendedOut = regexp.MustCompile(`(?i)\sout\s*(#|$)`)

// Warnings names the probable mistakes. They are no errors, because a comment may say anything.
func (f *File) Warnings() (warnings []string) {
	for _, d := range f.Devices {
		if !d.Out && appendedOut.MatchString(d.Comment) {
			warnings = append(warnings, fmt.Sprintf(`%s: line %d: jobs still get %s, because "out" counts only before the first #`, f.Path, d.Line, d.Key))
		}
	}
	return warnings
}

// Read updates Devices, unless it fails. It reads a pipe only the first time.
func (f *File) Read() error {
	if f.isPipe {
		return nil
	}
	file, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	content, err := io.ReadAll(io.LimitReader(file, fileMaxBytes+1))
	if err != nil {
		return err
	}
	if len(content) > fileMaxBytes {
		return fmt.Errorf("%s: a pool's file has at most %d bytes", f.Path, fileMaxBytes)
	}
	devices, err := parse(content)
	if err == nil {
		err = devices.checkPaths()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	f.Devices, f.isPipe = devices, !info.Mode().IsRegular()
	return nil
}
