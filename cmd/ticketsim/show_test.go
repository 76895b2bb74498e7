package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestShowingARunThatPasses(t *testing.T) {
	const small = "--seed 3 --max-requests 100 --heal-at 3s"
	file := filepath.Join(t.TempDir(), "run.html")
	wantIn(t, ticketsim(t, exitFine, small, "--request=1", "--html", file), "send    #1 (", "\nhash ")
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	wantIn(t, string(page), "<title>ok: ticketsim, seed 3", small, `"key":"key-0"`)
	wantIn(t, ticketsim(t, exitUsage, small, "--key=nope"), "matches nothing")
	wantIn(t, ticketsim(t, exitUsage, small, "--html", t.TempDir()), "is a directory")
}
