//go:build canary

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlantedBugIsExplainedShrunkAndReproduced(t *testing.T) {
	file := filepath.Join(t.TempDir(), "run.html")
	out := ticketsim(t, exitUnsafe, "--seed 2 --bug time-out-on-free-key --shrink --html", file)
	facts := []string{"answered:  T (timed out)", "log says:  A (granted, token …", "is held by c", "diverged:  first after slots"}
	wantIn(t, out, facts...)
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	wantIn(t, string(page), append(facts, "First violation")...)

	_, command, _ := strings.Cut(out, "to reproduce: ticketsim")
	wantIn(t, command, "--clients")
	_, explanation, _ := strings.Cut(out, "\n")
	explanation, _, _ = strings.Cut(explanation, "to see more")
	wantIn(t, ticketsim(t, exitUnsafe, command), explanation)
}
