package look

import (
	"testing"
	"time"
)

func TestMoments(t *testing.T) {
	now := time.Date(2031, 3, 1, 9, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]time.Duration{
		"8h": 8 * time.Hour, "90": 90 * time.Second, "03:00": 6 * time.Hour, "23:00:30": 10*time.Hour - 30*time.Second, "2031-03-01": 9 * time.Hour,
		"2031-03-01 03:00": 6 * time.Hour, "2031-03-01T03:00:00": 6 * time.Hour, "2031-03-01T03:00:00Z": 5 * time.Hour,
	} {
		if got, err := parseMoment(text, now); err != nil || now.Sub(got.Time) != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "-1h", "25:00", "yesterday"} {
		if got, err := parseMoment(text, now); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestAPeriodOfTheDayCanBeAskedForAtAnyTime(t *testing.T) {
	for minute := range 24 * 60 {
		now := time.Date(2031, 3, 1, 0, minute, 0, 0, time.UTC)
		since, _ := parseMoment("02:50", now)
		until, _ := parseMoment("03:10", now)
		flags := HistoryFlags{Limit: 1, Since: since, Until: until}
		if err := flags.Validate(); err != nil || flags.Until.Sub(flags.Since.Time) != 20*time.Minute {
			t.Errorf("at %v, the period is from %v to %v: %v", now, flags.Since.Time, flags.Until.Time, err)
		}
	}
}
