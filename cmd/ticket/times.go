package main

import (
	"fmt"
	"io"
)

// inSeconds is a time in a table that a script may read.
func inSeconds(seconds float64) string { return fmt.Sprintf("%.1fs", seconds) }

// roughDuration is a time for people, in at most two units.
func roughDuration(seconds float64) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	switch s := int64(seconds); {
	case s < minute:
		return inSeconds(seconds)
	case s < hour:
		return fmt.Sprintf("%dm%02ds", s/minute, s%minute)
	case s < day:
		return fmt.Sprintf("%dh%02dm", s/hour, s%hour/minute)
	default:
		return fmt.Sprintf("%dd%02dh", s/day, s%day/hour)
	}
}

// timeFormatFor returns how a table that is written to w shows times.
func timeFormatFor(w io.Writer) func(seconds float64) string {
	if isWatched(w) {
		return roughDuration
	}
	return inSeconds
}
