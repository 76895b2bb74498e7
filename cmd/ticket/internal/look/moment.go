package look

import (
	"fmt"
	"strings"
	"time"

	"ticketing/cmd/ticket/internal/input"
)

// moment is a flag that names a time in the past.
type moment struct {
	time.Time
	// laterToday is set if the flag is a time of day that is yet to come today. Time is then yesterday's.
	laterToday time.Time
}

// UnmarshalText is called by the parser.
func (m *moment) UnmarshalText(text []byte) (err error) {
	*m, err = parseMoment(strings.TrimSpace(string(text)), time.Now())
	return err
}

// parseMoment reads how long ago something was, a date, or the latest time at which the clock showed
// a time of day. Without a zone, it takes that of now.
func parseMoment(text string, now time.Time) (moment, error) {
	if ago, err := input.ParseDuration(text); err == nil {
		return moment{Time: now.Add(-ago)}, nil
	}
	for _, layout := range []string{time.RFC3339, localLayout, "2006-01-02T15:04", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location()); err == nil {
			return moment{Time: at}, nil
		}
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		if clock, err := time.Parse(layout, text); err == nil {
			at := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
			if at.After(now) {
				return moment{Time: at.AddDate(0, 0, -1), laterToday: at}, nil
			}
			return moment{Time: at}, nil
		}
	}
	return moment{}, fmt.Errorf("%q: expected how long ago, such as 8h, or a time, such as 03:00 or 2026-01-31T03:00", text)
}

const localLayout = "2006-01-02T15:04:05"

// localTime has no space, and is a valid moment.
func localTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format(localLayout)
}

// timeBeside is localTime without the date, if that is the date of other.
func timeBeside(t, other time.Time) string {
	if day, clock, _ := strings.Cut(localTime(t), "T"); clock != "" && strings.HasPrefix(localTime(other), day) {
		return clock
	}
	return localTime(t)
}
