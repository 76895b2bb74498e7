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
	for _, p := range slices.Concat(c.headlineParts(), c.rivalParts()) {
		for _, s := range p.servers {
			for _, l := range s.loads {
				r := c.record(p, s, l.name)
				r.PairsPerSec = 100
				r.costs = costs{AcquireP50: 400, AcquireP99: 800, LeaderCPU: 15}
				if s.protocol() == "ticketd" {
					r.PairsPerSec = ours
					r.costs = costs{AcquireP50: 1000, AcquireP99: 2000, LeaderCPU: 30}
				}
				r.Runs = []float64{r.PairsPerSec}
				all = append(all, r)
			}
		}
	}
	return all
}

func TestTheRivalsMeasureExactlyWhatTheReportShows(t *testing.T) {
	need.Slow(t)
	all := rivalsRun("1", 50)
	if rows := all.rivalRows(); len(rows) != len(matchups) {
		t.Errorf("%d of %d rows are measured", len(rows), len(matchups))
	}
	if shown, err := all.shown(); err != nil || len(shown) != len(all) {
		t.Errorf("%d of %d records are shown, error %v", len(shown), len(all), err)
	}
}

func TestBothSidesOfARowComeFromOneRun(t *testing.T) {
	need.Slow(t)
	onlyOurs := slices.DeleteFunc(rivalsRun("3", 300), func(r record) bool { return r.Target != "ticketd" })
	got := generated(t, writeReport, slices.Concat(rivalsRun("1", 50), rivalsRun("2", 200), onlyOurs), "")
	const want = "| 64 goroutines | one Redis, rueidis | 200 / 100 | 2.00× | 2.00 to 2.00 | 1.0 / 0.40 | 2.0 / 0.80 | 30 / 15 | no |\n"
	if !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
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
