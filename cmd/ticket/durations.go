package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/internal/timetext"
)

// The durations of flags. A number without a unit is seconds.
type (
	duration  time.Duration // not negative
	waitTime  time.Duration // at most forever
	leaseTime time.Duration // within the limits of package client
)

const forever = 100 * 365 * 24 * time.Hour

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
	if err != nil {
		return fmt.Errorf("%q: expected seconds, a duration such as 500ms or 5m, or forever", text)
	}
	*w = waitTime(min(d, forever))
	return nil
}

// UnmarshalText is called by the parser.
func (l *leaseTime) UnmarshalText(text []byte) error {
	d, err := parseDuration(string(text))
	if err != nil || d < client.MinLease || d > client.MaxLease {
		return fmt.Errorf("%q: expected %v to %d days, such as 90 (seconds) or 5m", text, client.MinLease, client.MaxLease/(24*time.Hour))
	}
	*l = leaseTime(d)
	return nil
}

func parseDuration(text string) (time.Duration, error) {
	d, ok := timetext.Parse(strings.TrimSpace(text))
	if !ok {
		return 0, fmt.Errorf("%q: expected seconds, or a duration such as 90s or 5m", text)
	}
	return d, nil
}
