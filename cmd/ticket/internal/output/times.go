package output

import (
	"fmt"
	"io"
)

// InSeconds is a time in a table that a script may read.
func InSeconds(seconds float64) string { return fmt.Sprintf("%.1fs", seconds) }

// RoughDuration is a time for people, in at most two units.
func RoughDuration(seconds float64) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	switch s := int64(seconds); {
	case s < minute:
		return InSeconds(seconds)
	case s < hour:
		return fmt.Sprintf("%dm%02ds", s/minute, s%minute)
	case s < day:
		return fmt.Sprintf("%dh%02dm", s/hour, s%hour/minute)
	default:
		return fmt.Sprintf("%dd%02dh", s/day, s%day/hour)
	}
}

// TimeFormatFor returns how a table that is written to w shows times.
func TimeFormatFor(w io.Writer) func(seconds float64) string {
	if IsWatched(w) {
		return RoughDuration
	}
	return InSeconds
}
