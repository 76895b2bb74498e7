package runs

import (
	"errors"
	"strings"
	"testing"

	"ticketing/jepsen/record"
)

func TestPageWithoutRunsSaysSo(t *testing.T) {
	page, err := Page(t.TempDir())
	if err != nil || !strings.Contains(string(page), "No run is recorded.") {
		t.Errorf("got %v and\n%s", err, page)
	}
}

func TestPageShowsWhatWasRunAndWhatWasNot(t *testing.T) {
	docs, dir := t.TempDir(), t.TempDir()
	r := &record.Run{
		Started: "2026-01-02T03:04:05Z", Version: "abc1234", End: 1800e9, Nodes: 3, Setup: []string{"proxy"}, Workloads: []string{"soak"},
		Counts: []record.Count{{Name: "fault kill", Value: 7}}, LeftOut: map[string]string{"wipe": "no room"},
		Verdicts: []record.Verdict{{Result: record.OK}}, Error: "interrupted",
	}
	if err := errors.Join(record.Write(dir, r), Add(docs, dir), Add(docs, dir)); err != nil {
		t.Fatal(err)
	}
	page, err := Page(docs)
	for _, want := range []string{
		"| 2026-01-02 | abc1234 | 0.50 | 3 |", "| wipe |", "| inconclusive |", "| `kill` | 7 | 0 |", "| `soak` | 0.50 | 0.00 |",
		"- Faults: `kill` with five nodes, `kill-all`,", "- Setups: `proxy` with five nodes, `netns`,",
	} {
		if !strings.Contains(string(page), want) {
			t.Fatalf("no %q (%v) in\n%s", want, err, page)
		}
	}
	r.Bug = "some-bug"
	if err := record.Write(dir, r); err != nil || Add(docs, dir) == nil {
		t.Errorf("a run with a mutation was added (%v)", err)
	}
}
