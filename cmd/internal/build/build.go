// Package build tells a program its version and date. The linker stamps both into
// packages; other builds use the release's number, and what the go command recorded about the commit.
package build

import (
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"ticketing/internal/release"
)

// Set with -ldflags -X. The date is in seconds since 1970.
var version, date string

// pseudoVersion matches what the go command calls a commit without a tag.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})`)

// earliest precedes every build.
var earliest = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Version returns a version such as "1.2.3", or "1.2.3+1a2b3c4" for a known commit without that tag.
func Version() string { return versionOf(version, release.Number(), recorded()) }

// Date returns a time that a correct clock has passed. It is the time of the commit
// and not of the compilation, which keeps builds reproducible.
func Date() time.Time { return dateOf(date, recorded()) }

func recorded() *debug.BuildInfo {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info
	}
	return &debug.BuildInfo{}
}

func versionOf(stamped, number string, info *debug.BuildInfo) string {
	if stamped != "" {
		return stamped
	}
	commit, modified := setting(info, "vcs.revision"), setting(info, "vcs.modified") == "true"
	module := strings.TrimPrefix(info.Main.Version, "v")
	if m := pseudoVersion.FindStringSubmatch(module); m != nil {
		commit = m[1] // a downloaded module has no other record of it
	} else if !modified && (module == number || strings.HasPrefix(module, number+"-")) {
		return module // the tag of the release, or of a candidate
	}
	if commit == "" {
		return number
	}
	version := number + "+" + commit[:min(len(commit), 7)]
	if modified {
		version += ".dirty"
	}
	return version
}

func dateOf(stamped string, info *debug.BuildInfo) time.Time {
	t, _ := time.Parse(time.RFC3339, setting(info, "vcs.time")) // zero if not recorded
	if seconds, err := strconv.ParseInt(stamped, 10, 64); err == nil {
		t = time.Unix(seconds, 0).UTC()
	}
	if t.Before(earliest) {
		return earliest
	}
	return t
}

func setting(info *debug.BuildInfo, key string) string {
	for _, s := range info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}
