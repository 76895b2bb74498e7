package main

import (
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
)

func TestTheBaselineIsTheLastReleaseUnlessACommitIsNamed(t *testing.T) {
	for args, want := range map[string]string{"": cluster.LastRelease.Name, "abc": "abc", "nothing": "", "abc def": ""} {
		if got, err := planBaseline(strings.Fields(args), findFake); got.name != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %v, error %v", args, got, err)
		}
	}
}

func TestTheBaselineAnswersEachQuestionWithItsOwnServerAndClient(t *testing.T) {
	var c comparison
	parts := c.baselineParts(build{commit: "abc"})
	if got := strings.Join(needs(parts), " "); got != "ours ours-abc ticketd ticketd-abc" {
		t.Errorf("it needs %s", got)
	}
	var lines []string
	for _, p := range parts {
		var records results
		for i, s := range p.servers {
			for _, l := range s.loads {
				r := c.record(p, s, l.name)
				r.PairsPerSec = []float64{150, 100}[i]
				r.Runs = []float64{r.PairsPerSec}
				records = append(records, r)
			}
		}
		for _, row := range records.againstBaseline() {
			lines = append(lines, row.lines())
		}
	}
	if got := strings.Join(lines, "\n"); strings.Count(got, "against ticketd-abc: 150 / 100 pairs/s = 1.50×") != len(questions) {
		t.Errorf("got\n%s", got)
	}
}
