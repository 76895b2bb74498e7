package main

import (
	"strings"
	"testing"
	"time"
)

func callers(count int) load { return load{conns: 1, pipeline: count} }

func TestALibraryStaysForAllRunsAndIsRestartedAfterAFailure(t *testing.T) {
	// Its pairs tell which run of the process it is, and it dies at three callers.
	script := `[ "$0" = a,b ] && while read callers seconds && [ $callers != 3 ]; do
		runs=$((runs + 1)); echo "{\"seconds\": $seconds, \"pairs\": $((runs * callers))}"
	done`
	l := &library{command: []string{"sh", "-c", script}, warmUps: 4}
	defer l.stop()
	for i, run := range []struct {
		callers int
		warmUp  bool
		want    float64 // pairs a second; 0 for a failure
	}{{8, true, 1}, {8, false, 8}, {3, false, 0}, {8, false, 4}} {
		got, _, err := l.run([]string{"a,b"}, callers(run.callers), 2*time.Second/libraryStretch, run.warmUp, nil)
		if got.PairsPerSec != run.want || (err != nil) != (run.want == 0) {
			t.Errorf("run %d: %v pairs a second, error %v", i, got.PairsPerSec, err)
		}
	}
}

func TestALibraryWithoutFiguresIsAnError(t *testing.T) {
	for _, command := range [][]string{{"/no/such/program"}, {"sh", "-c", "read line; echo {}"}, {"sh", "-c", "read line; echo text"}} {
		l := &library{command: command}
		if _, _, err := l.run(nil, callers(1), time.Second, false, nil); err == nil || !strings.Contains(err.Error(), command[0]) || l.process != nil {
			t.Errorf("%q: error %v", command, err)
		}
	}
}
