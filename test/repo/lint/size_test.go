package lint

import (
	"strings"
	"testing"
)

const maxFileKiB = 256

func checkFileSize(t *tree) []string {
	var findings []string
	for _, name := range t.names() {
		if n := len(t.files[name]); n > maxFileKiB<<10 {
			findings = append(findings, at(name, 1, "%d KiB, over %d", n>>10, maxFileKiB))
		}
	}
	return findings
}

func TestFileSizeRule(t *testing.T) {
	wantFinding(t, checkFileSize, "a.bin", strings.Repeat("x", 256<<10+1), "256 KiB")
	wantNoFinding(t, checkFileSize, "a.bin", strings.Repeat("x", 256<<10))
}
