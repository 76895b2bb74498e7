package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// The durations of flags. A number without a unit is seconds.
type (
	duration  time.Duration // not negative
	waitTime  time.Duration // whole seconds, or forever
	leaseTime time.Duration // whole seconds that the protocol can express
)

const (
	// longestTime is the longest wait or lease of one request.
	longestTime = (1<<16 - 1) * time.Second
	forever     = 100 * 365 * 24 * time.Hour
)

// UnmarshalText is called by the parser.
func (d *duration) UnmarshalText(text []byte) error {
	parsed, err := parseDuration(string(text))
	*d = duration(parsed)
	return err
}

// UnmarshalText is called by the parser.
func (w *waitTime) UnmarshalText(text []byte) error {
	word := strings.TrimSpace(string(text))
	if n, _ := strconv.ParseUint(word, 10, 64); word == "forever" || n > uint64(forever/time.Second) {
		*w = waitTime(forever)
		return nil
	}
	d, err := parseDuration(string(text))
	if err != nil || d%time.Second != 0 {
		return fmt.Errorf("%q: expected whole seconds, such as 90 or 5m, or forever", text)
	}
	*w = waitTime(min(d, forever))
	return nil
}

// UnmarshalText is called by the parser.
func (l *leaseTime) UnmarshalText(text []byte) error {
	d, err := parseDuration(string(text))
	if err != nil || d%time.Second != 0 || d < time.Second || d > longestTime {
		return fmt.Errorf("%q: expected whole seconds from 1 to %.0f, such as 90 or 5m", text, longestTime.Seconds())
	}
	*l = leaseTime(d)
	return nil
}

func parseDuration(text string) (time.Duration, error) {
	withUnit := strings.TrimSpace(text)
	if strings.Trim(withUnit, "0123456789.") == "" {
		withUnit += "s"
	}
	d, err := time.ParseDuration(withUnit)
	if err != nil || d < 0 {
		return 0, fmt.Errorf("%q: expected seconds, or a duration such as 90s or 5m", text)
	}
	return d, nil
}
