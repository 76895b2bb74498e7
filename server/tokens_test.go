package server

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestSeed(t *testing.T) {
	built := time.Unix(1_800_000_000, 0)
	last := built.AddDate(10, 0, 0)
	for _, tc := range []struct {
		now              time.Time
		refused, ignored bool // for a new store, at a restart
	}{
		{built.Add(-time.Second), true, true},
		{built, false, false},
		{last, false, false},
		{last.Add(time.Second), false, true},
	} {
		clock := tokenClock{tc.now, built}
		want := clock.seed()
		if seed, err := clock.seedForNewStore(); (err != nil) != tc.refused || err == nil && seed != want {
			t.Errorf("at %v a new store gets seed %d, %v", tc.now, seed, err)
		}
		if tc.ignored {
			want = 0
		}
		var log strings.Builder
		seed := clock.seedForRestart(slog.New(slog.NewTextHandler(&log, nil)))
		if seed != want || strings.Contains(log.String(), "WARN") != tc.ignored {
			t.Errorf("at %v a restart gets seed %d and logs %q", tc.now, seed, &log)
		}
	}
}

func TestSeedRisesByEightEveryMicrosecond(t *testing.T) {
	const date = 1_796_083_200_000_000 // 1 December 2026, which docs/CONCEPTS.md names
	for micros, want := range map[int64]uint64{
		date - 1e6: date - 1e6,
		date:       date,
		date + 1:   date + 8,
		date + 1e6: date + 8e6,
	} {
		if got := (tokenClock{now: time.UnixMicro(micros)}).seed(); got != want {
			t.Errorf("at %d microseconds the seed is %d, want %d", micros, got, want)
		}
	}
	if seed := (tokenClock{now: time.Date(2055, time.June, 1, 0, 0, 0, 0, time.UTC)}).seed(); seed >= 1<<53 {
		t.Errorf("seed %d is too high for a JavaScript number before the documented date", seed)
	}
}
