package main

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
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
	const date = 1_796_083_200_000_000 // 1 December 2026, which the changelog's formula relies on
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

// A floor stands in for a load that a busy machine could not produce: it leaves the counter
// where four grants a microsecond since the fixed date would.
func TestTokensRiseAfterGrantsHaveOutrunTheClock(t *testing.T) {
	outrun := fasterSince.UnixMicro() + 4*time.Since(fasterSince).Microseconds()
	before := grantOnce(t, "--memory", fmt.Sprint("--token-floor=", outrun))
	for _, store := range []string{"--memory", "--data-dir=" + t.TempDir()} {
		if token := grantOnce(t, store); token <= before {
			t.Errorf("with %s, token %d follows %d", store, token, before)
		}
	}
}

// grantOnce runs a server for one grant, and returns the token.
func grantOnce(t *testing.T, args ...string) uint64 {
	t.Helper()
	s := serve(t, args...)
	defer s.stop()
	got := must(t)(s.connect().Ask(acquire(0, 600, 1, rand.Text())))
	if got.Op != 'A' {
		t.Fatalf("with %q an acquire gets %+v", args, got)
	}
	return got.Token
}

func TestARestoredCopyIssuesNoTokenAgain(t *testing.T) {
	grant := func(dir, key string, args ...string) uint64 {
		s := serve(t, append(args, "--data-dir="+dir)...)
		defer s.stop()
		return must(t)(s.connect().Ask(acquire(0, 600, 1, key))).Token
	}
	original, backup := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "data")
	grant(original, "before")
	if err := os.CopyFS(backup, os.DirFS(original)); err != nil {
		t.Fatal(err)
	}
	lost := grant(original, "after")
	if token := grant(backup, "after"); token <= lost {
		t.Errorf("the copy issues token %d after the original's %d", token, lost)
	}
	if token := grant(backup, "floor", "--token-floor=9000000000000000000"); token != 9e18+1 {
		t.Errorf("token %d is not the first above the floor", token)
	}
	if token := grant(backup, "ahead"); token != 9e18+2 {
		t.Errorf("token %d: a clock behind the counter must not change it", token)
	}
}
