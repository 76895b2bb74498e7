package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A floor stands in for a load that a busy machine could not produce: it leaves the counter
// where four grants a microsecond since the fixed date would.
func TestTokensRiseAfterGrantsHaveOutrunTheClock(t *testing.T) {
	fasterSince := time.Date(2026, time.December, 1, 0, 0, 0, 0, time.UTC)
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
