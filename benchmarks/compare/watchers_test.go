package main

import (
	"strings"
	"testing"
	"time"

	"ticketing/test/kit/require"
)

// scriptedWatchers prints lines for any number of watchers. Its candidates begin each hand-off at 1,000 µs.
func scriptedWatchers(t *testing.T, lines ...string) *watchedKey {
	k := &watchedKey{server: &server{target: "ticketd"}}
	t.Cleanup(k.stop)
	start := func(script string, args ...string) *library {
		process := &library{command: []string{"sh", "-c", script}}
		require.NoError(t, process.start(args...))
		return process
	}
	k.candidates = start(`while read -r note; do echo '{"at_us": 1000}'; done`)
	for _, line := range lines {
		k.watchers = append(k.watchers, start(`echo "$0"`, line))
	}
	return k
}

func TestAHandOffLastsUntilTheLastProcessKnows(t *testing.T) {
	k := scriptedWatchers(t, `{"note": "1", "at_us": 2000}`, `{"note": "1", "at_us": 8000}`, `{"note": "1", "at_us": 3000}`)
	if took, err := k.handOff(); err != nil || took != 7*time.Millisecond {
		t.Errorf("got %v, error %v", took, err)
	}
}

func TestAHandOffFailsUnlessAllWatchersSeeTheNewLeader(t *testing.T) {
	for line, want := range map[string]string{`{"note": "0", "at_us": 2000}`: `see the leader "0"`, "": "EOF"} {
		if _, err := scriptedWatchers(t, `{"note": "1", "at_us": 2000}`, line).handOff(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v", line, err)
		}
	}
}

func TestTheReportPutsEachFleetOfWatchersBesideItsOwnRival(t *testing.T) {
	var all results
	add := func(load, target string, last float64) {
		trial := map[string]any{"watchers": 10.0, "last_ms": last, "idle_entries": 10.0, "empty_entries": 10.0}
		all = append(all, record{Part: watchers, Load: load, Target: target, Trial: trial})
	}
	add("few", "ticketd", 10)
	add("few", "etcd", 40)
	add("many", "ticketd", 3000)
	add("many", "etcd", 2000)
	const want = "knows, ms | 10 / 40 (0.25×) | 3,000 / 2,000 (1.5×) |\n"
	if got := generated(t, writeReport, all, ""); !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
}
