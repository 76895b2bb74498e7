package main

import (
	"slices"
	"strings"
	"testing"
)

// recommendedRun is a comparison in which each rival makes 100 pairs a second.
func recommendedRun(time string, ours float64, rivals []rival) (all results) {
	for _, r := range rivals {
		for _, l := range r.loads {
			for target, rate := range map[string]float64{"ticketd": ours, r.target: 100} {
				all = append(all, record{machine: machine{Time: time}, Part: r.part, Load: l.name, Target: target,
					PairsPerSec: rate, Runs: []float64{rate}, Max: 1e7 / rate})
			}
		}
	}
	return all
}

func TestTheRecommendedTableComesFromTheLastCompleteRun(t *testing.T) {
	all := slices.Concat(recommendedRun("1", 50, rivals), recommendedRun("2", 200, rivals), recommendedRun("3", 300, rivals[:1]))
	lines := all.recommendedLines()
	if len(lines) != 11 || slices.ContainsFunc(lines, func(l recommendedLine) bool { return l.Ratio() != 2 }) {
		t.Errorf("got %v", lines)
	}
	const want = "| Java, 64 threads on one key | Redisson on Redis | 200 | 100 | 2.00 (2.00 to 2.00) | 50 / 100 | no |"
	if got := generated(t, writeReport, all, ""); !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
}

func TestIdleHoldersTakeTurnsWithTheBaseline(t *testing.T) {
	t.Setenv("FLEET_RUNS", "2")
	for baseline, want := range map[string]string{"": "ticketd etcd ticketd ticketd", "other": "ticketd etcd ticketd baseline baseline ticketd"} {
		t.Setenv("BASELINE", baseline)
		parts, err := new(comparison).choose([]string{"holders"})
		var targets []string
		for _, p := range parts {
			targets = append(targets, p.servers[0].target)
		}
		if err != nil || strings.Join(targets, " ") != want {
			t.Errorf("BASELINE=%s: got %q, error %v", baseline, targets, err)
		}
	}
}

func TestTheBaselineIsPrintedButOnNoPage(t *testing.T) {
	holders := func(target string, clients int, bytes float64) record {
		return record{Part: "holders", Load: holdersLoad(clients), Target: target, Trial: map[string]any{"clients": float64(clients), "written_bytes": bytes}}
	}
	all := append(recommendedRun("", 150, []rival{{recommendedGo, "baseline", "", []load{goMany}}}),
		holders("ticketd", fewHolders, 900), holders("etcd", manyHolders, 0), holders("baseline", manyHolders, 4000),
		holders("ticketd", manyHolders, 100), holders("ticketd", manyHolders, 600), holders("ticketd", manyHolders, 200))
	want := []string{
		"Go, 64 goroutines, ticketd / baseline: 150 / 100 pairs/s = 1.50 (1.50 to 1.50); pinned: no",
		"10,000 idle holders, ticketd / baseline: 200 / 4,000 bytes written by the leader for a renewal = 0.05; runs: 3 / 1",
	}
	if got := all.againstBaseline(); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	page := generated(t, writeReport, all, "")
	for text, want := range map[string]bool{"| ticketd | 10,000 | 3 |  |  | 200 (600) |": true, "| etcd | 10,000 | 1 |  |  | 0 |": true, "baseline": false} {
		if strings.Contains(page, text) != want {
			t.Errorf("want %q: %v, in\n%s", text, want, page)
		}
	}
}
