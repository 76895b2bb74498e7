package transport

import (
	"testing"
	"time"

	"ticketing/consensus"
)

func TestRoundTripWarningNeedsALastingDelay(t *testing.T) {
	const ms = consensus.MonotonicTime(time.Millisecond)
	var r roundTrips
	for _, step := range []struct {
		what           string
		sent, answered consensus.MonotonicTime
		warns          bool
	}{
		{"a pause", 100, 2000, false},
		{"the same pause", 200, 2001, false},
		{"just in time", 2100, 2350, false},
		{"late once", 3000, 3251, false},
		{"late again", 3300, 3551, true},
		{"too soon to repeat", 4000, 4600, false},
		{"a minute later", 63000, 63600, true},
	} {
		if got := r.warningDue(step.sent*ms, step.answered*ms, 500*time.Millisecond); got != step.warns {
			t.Errorf("%s: warning %v, want %v", step.what, got, step.warns)
		}
	}
}
