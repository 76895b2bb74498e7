package main

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestGOMAXPROCSIsRaisedUnlessTheOperatorHasSetIt(t *testing.T) {
	t.Parallel()
	const loops = 1
	if got := wantedProcs(loops, true); got <= loops {
		t.Errorf("in memory, %d leave none for HTTP calls", got)
	}
	for variable, want := range map[string]int{"": max(loops+spareProcs, runtime.GOMAXPROCS(0)), "1": 1} {
		s := serveEnv(t, []string{"GOMAXPROCS=" + variable}, "--data-dir", t.TempDir(), fmt.Sprint("--io-loops=", loops))
		if _, page := s.get("/metrics"); !strings.Contains(page, fmt.Sprintf("\ngo_gomaxprocs %d\n", want)) {
			t.Errorf("GOMAXPROCS=%q: want %d in\n%s", variable, want, page)
		}
	}
}
