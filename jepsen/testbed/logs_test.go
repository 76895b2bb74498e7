package testbed

import (
	"testing"
	"time"

	"ticketing/test/kit/cluster"
)

func TestWhenALineWasWritten(t *testing.T) {
	arrived := time.Date(2026, 1, 1, 12, 0, 1, 0, time.UTC)
	for text, want := range map[string]time.Duration{
		"time=2026-01-01T13:00:00.750+01:00 msg=late": 250 * time.Millisecond,
		"time=2026-01-01T11:00:00.000Z msg=stepped":   0,
		"time=2026-01-01T13:00:00.000Z msg=stepped":   0,
		"panic: BUG": 0,
	} {
		if got := arrived.Sub(writtenAt(cluster.Line{Arrived: arrived, Text: text})); got != want {
			t.Errorf("%s: %v before its arrival, want %v", text, got, want)
		}
	}
}
