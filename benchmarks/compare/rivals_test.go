package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/kit/need"
)

// rivalsRun has a record for each load of each server that meets a rival. Each rival makes 100 pairs a second.
func rivalsRun(time string, ours float64) (all results) {
	c := &comparison{machine: machine{Time: time}}
	for _, p := range slices.Concat(c.headlineParts(), c.rivalParts(), c.equalParts(fastExt4, fastXFS)) {
		for _, s := range p.servers {
			for _, l := range s.loads {
				r := c.record(p, s, l.name)
				r.PairsPerSec = 100
				r.costs = costs{AcquireP50: 400, AcquireP99: 800, LeaderCPU: 15}
				if slices.Contains([]string{membersOnDisk, membersWithTLS, membersWithoutTLS}, s.target) {
					r.PairsPerSec = ours
					r.costs = costs{AcquireP50: 1000, AcquireP99: 2000, LeaderCPU: 30}
				}
				r.Runs = []float64{r.PairsPerSec}
				r.AcquireP99Runs = []float64{r.AcquireP99 / 2, r.AcquireP99 * 2}
				all = append(all, r)
			}
		}
	}
	return all
}

func TestTheRivalsMeasureExactlyWhatTheReportShows(t *testing.T) {
	need.Slow(t)
	t.Setenv("BASELINE", "")
	all := rivalsRun("1", 50)
	if rows := all.rivalRows(allMatchups); len(rows) != len(allMatchups) {
		t.Errorf("%d of %d rows are measured", len(rows), len(allMatchups))
	}
	if rows := all.equalRows(equalMatchups); len(rows) != len(equalMatchups) {
		t.Errorf("%d of %d rows with the same security are measured", len(rows), len(equalMatchups))
	}
	if shown, err := all.shown(); err != nil || len(shown) != len(all) {
		t.Errorf("%d of %d records are shown, error %v", len(shown), len(all), err)
	}
}

func TestBothSidesOfARowComeFromOneRun(t *testing.T) {
	need.Slow(t)
	onlyOurs := slices.DeleteFunc(rivalsRun("3", 300), func(r record) bool { return r.Target != membersOnDisk })
	got := generated(t, writeReport, slices.Concat(rivalsRun("1", 50), rivalsRun("2", 200), onlyOurs), "")
	for _, want := range []string{
		"| 64 goroutines | one Redis, rueidis | 200 / 100 | 2.00 (2.00 to 2.00) | 1.0 / 0.40 | 2.0 / 0.80 | 30 / 15 | no |\n",
		"| three Redis, synced | 200 / 100 | 1.0 / 0.40 | 2.0 (1.0 to 4.0) | 0.80 (0.40 to 1.6) | no |\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func TestRivalsWithAMissingRoundAreNotRecorded(t *testing.T) {
	c := &comparison{size: size{rounds: 2}, logf: t.Logf}
	pairsOfRuns := []uint64{1, 0, 1} // the first warms up
	c.bench = func(*server, time.Duration, []string) (benchmarks.Result, string, error) {
		result := benchmarks.Result{Pairs: pairsOfRuns[0]}
		pairsOfRuns = pairsOfRuns[1:]
		return result, "", nil
	}
	if records, err := c.completeRounds(part{servers: []*server{{loads: []load{serial}}}}); err == nil || records != nil {
		t.Errorf("got %+v, error %v", records, err)
	}
}

func TestFormerNamesLeadToTheRivals(t *testing.T) {
	need.Slow(t)
	parts, err := new(comparison).chooseFigure([]string{"go-alone", "recommended-go"})
	if err != nil || len(parts) != 1 || parts[0].name != rivalsGo {
		t.Errorf("got %v, error %v", parts, err)
	}
	if _, err := new(comparison).chooseFigure([]string{"go-alone", "go-lonely"}); err == nil {
		t.Error("an unknown name is accepted")
	}
}

func TestIdleHoldersTakeTurnsWithTheBaseline(t *testing.T) {
	need.Slow(t)
	t.Setenv("FLEET_RUNS", "2")
	for baseline, want := range map[string]string{"": "ticketd ticketd ticketd", "other": "ticketd ticketd baseline baseline ticketd"} {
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
	rate := func(target string, pairs float64) record {
		return record{Part: rivalsGo, Load: goMany.name, Target: target, PairsPerSec: pairs, Runs: []float64{pairs}}
	}
	all := results{rate("ticketd", 150), rate("baseline", 100),
		holders("ticketd", fewHolders, 900), holders("baseline", manyHolders, 4000),
		holders("ticketd", manyHolders, 100), holders("ticketd", manyHolders, 600), holders("ticketd", manyHolders, 200)}
	want := []string{
		"64 goroutines, ticketd / baseline: 150 / 100 pairs/s = 1.50 (1.50 to 1.50); pinned: no",
		"10,000 idle holders, ticketd / baseline: 200 / 4,000 bytes written by the leader for a renewal = 0.05; runs: 3 / 1",
	}
	if got := all.againstBaseline(); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	page := generated(t, writeReport, all, "")
	for text, want := range map[string]bool{"| 10,000 | 3 |  |  | 200 (600) |": true, "baseline": false} {
		if strings.Contains(page, text) != want {
			t.Errorf("want %q: %v, in\n%s", text, want, page)
		}
	}
}
