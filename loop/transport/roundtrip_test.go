package transport

import (
	"log/slog"
	"strings"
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

func TestTheDistanceIsNotTakenFromAQueue(t *testing.T) {
	const ms = time.Millisecond
	var d distance
	now := time.Hour
	for _, step := range []struct {
		what        string
		after, took time.Duration
		queued      bool
		want        time.Duration
	}{
		{"an answer that was lost again and again", 0, 1050 * ms, false, 0},
		{"the first in time", 0, 2 * ms, true, 2 * ms},
		{"a faster one", ms, ms, false, ms},
		{"a pause", distanceLife - 1, 900 * ms, false, ms},
		{"a narrow link", ms, 3800 * ms, true, ms},
		{"an hour of that", time.Hour, 3800 * ms, true, ms},
		{"the end of the queue", distanceLife - 1, 600 * ms, false, ms},
		{"a longer path", 1, 200 * ms, false, 200 * ms},
		{"lost packets, which leave no queue", time.Hour, 2750 * ms, false, 200 * ms},
		{"a satellite", ms, 650 * ms, false, 650 * ms},
	} {
		now += step.after
		if d.note(consensus.MonotonicTime(now), step.took, step.queued); d.shortest != step.want {
			t.Errorf("%s: the distance is %v, want %v", step.what, d.shortest, step.want)
		}
	}
}

func TestTheLogTakesAnElectionTimeoutOnlyFromTheDistance(t *testing.T) {
	for shortest, want := range map[time.Duration]string{100 * time.Millisecond: "too narrow", 200 * time.Millisecond: "advised=1s"} {
		var log strings.Builder
		transport := &Transport{cfg: &Config{ElectionTimeout: 500 * time.Millisecond}, driver: Driver{Log: slog.New(slog.NewTextHandler(&log, nil))}}
		transport.warnOfRoundTrips(&member{roundTrips: roundTrips{distance: distance{shortest: shortest}}}, "b:1", 4*time.Second)
		if !strings.Contains(log.String(), want) || strings.Count(log.String(), "\n") != 1 {
			t.Errorf("at a distance of %v, want %q in one line: %s", shortest, want, &log)
		}
	}
}
