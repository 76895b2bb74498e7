package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/kit/need"
)

// Each figure is a separate median, whichever round it comes from.
func TestARecordTakesTheMedians(t *testing.T) {
	var r record
	r.summarise([]benchmarks.Result{
		{PairsPerSec: 100, P50: 5, P99: 9, P999: 30, Max: 70, Errors: 1},
		{PairsPerSec: 300, P50: 1, P99: 8, P999: 10, Max: 90, Retries: 4},
		{PairsPerSec: 200, P50: 3, P99: 7, P999: 20, Max: 80, Errors: 2},
	})
	if r.PairsPerSec != 200 || r.P50 != 3 || r.P99 != 8 || r.P999 != 20 || r.Max != 80 || r.Errors != 3 || r.Retries != 4 ||
		len(r.Runs) != 3 {
		t.Errorf("got %+v", r)
	}
}

func TestPartsAreChosenByName(t *testing.T) {
	need.Slow(t)
	var c comparison
	if got, err := c.choose(usualGroups); err != nil ||
		len(got) != len(c.headlineParts())+len(c.rivalParts())+len(c.parts())+len(applications)+len(fleetRows)+len(c.fleetCostParts(1)) {
		t.Errorf("got %v, error %v", got, err)
	}
	if got, err := c.choose([]string{"expiry", "memory"}); err != nil || len(got) != 2 || got[0].name != "memory" || got[1].name != "expiry" {
		t.Errorf("got %v, error %v", got, err)
	}
	if got, err := c.choose([]string{"storm"}); err != nil || len(got) == 0 || got[0].name != "mass-expiry" {
		t.Errorf("got %v, error %v", got, err)
	}
	if _, err := c.choose([]string{"expiry", "mysql"}); err == nil || !strings.Contains(err.Error(), `"mysql"`) {
		t.Errorf("error %v", err)
	}
}

func TestEveryFormerNameStillChoosesAPart(t *testing.T) {
	need.Slow(t)
	for _, names := range formerNames {
		if parts, err := new(comparison).choose(names); err != nil || len(parts) == 0 {
			t.Errorf("%q: error %v", names, err)
		}
	}
}

// fakeNodes note when they are stopped.
type fakeNodes struct {
	processes
	target string
	events *[]string
}

func (f *fakeNodes) Close() error {
	*f.events = append(*f.events, f.target+" stops")
	return nil
}

func fakeServer(target string, events *[]string, loads ...load) *server {
	return &server{target: target, loads: loads, create: func() (nodes, error) { return &fakeNodes{target: target, events: events}, nil }}
}

// Servers alternate at each load, in reverse order every other round. The first round is a
// short warm-up.
func TestServersTakeTurns(t *testing.T) {
	var asked []string
	c := &comparison{size: size{rounds: 2, length: time.Second, warm: time.Millisecond}, logf: t.Logf}
	rates := map[*server]float64{}
	c.bench = func(s *server, length time.Duration, args []string) (benchmarks.Result, string, error) {
		rates[s] += 100
		asked = append(asked, fmt.Sprint(s.target, " ", length, " ", strings.Join(args, " ")))
		return benchmarks.Result{Pairs: 1, PairsPerSec: rates[s]}, "command", nil
	}
	records, err := c.runPart(part{"p", "r", c.rounds, []*server{
		fakeServer("ticketd", &asked, serial, pipelined), fakeServer("redis", &asked, pipelined), fakeServer("etcd", &asked, pipelined),
	}})
	if err != nil {
		t.Fatal(err)
	}
	shape := " --conns=64 --pipeline=16"
	want := []string{
		"ticketd 1ms --conns=1 --pipeline=1", "etcd 1ms" + shape, "redis 1ms" + shape, "ticketd 1ms" + shape,
		"ticketd 1s --conns=1 --pipeline=1", "ticketd 1s" + shape, "redis 1s" + shape, "etcd 1s" + shape,
		"ticketd 1s --conns=1 --pipeline=1", "etcd 1s" + shape, "redis 1s" + shape, "ticketd 1s" + shape,
		"etcd stops", "redis stops", "ticketd stops",
	}
	if !slices.Equal(asked, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(asked, "\n"), strings.Join(want, "\n"))
	}
	var figures []key
	for _, r := range records {
		if len(r.Runs) != 2 || r.Part != "p" || r.Regime != "r" || r.Command != "command" {
			t.Errorf("got %+v", r)
		}
		figures = append(figures, r.key())
	}
	if len(figures) != 4 || figures[0] != (key{"p", serial.name, "ticketd"}) || figures[2] != (key{"p", pipelined.name, "redis"}) {
		t.Errorf("got %+v", figures)
	}
}

func TestAFailingPartStopsItsServers(t *testing.T) {
	failed, runs := errors.New("failed"), 0
	c := &comparison{size: shortSize, logf: t.Logf}
	c.bench = func(*server, time.Duration, []string) (benchmarks.Result, string, error) {
		runs++
		return benchmarks.Result{}, "", failed
	}
	var stopped []string
	good, broken := fakeServer("ticketd", &stopped, shapes...), &server{create: func() (nodes, error) { return nil, failed }}
	for want, servers := range [][]*server{{broken, good}, {good, broken}, {good, good}} {
		stopped = nil
		if _, err := c.runPart(part{"p", "r", c.rounds, servers}); !errors.Is(err, failed) || len(stopped) != want {
			t.Errorf("%q, error %v", stopped, err)
		}
	}
	if runs != 2*len(shapes)*(1+repeatsMax) {
		t.Errorf("it was tried %d times", runs)
	}
}

func TestAFailedRunIsRepeatedAndCounted(t *testing.T) {
	c, runs := &comparison{size: shortSize, logf: t.Logf}, 0
	c.bench = func(*server, time.Duration, []string) (benchmarks.Result, string, error) {
		if runs++; runs%2 == 1 {
			return benchmarks.Result{}, "", errors.New("no leader")
		}
		return benchmarks.Result{Pairs: 1}, "", nil
	}
	records, err := c.rounds(part{servers: []*server{{loads: shapes[:1]}}})
	if err != nil || len(records) != 1 || records[0].Repeated != 2 || len(records[0].Runs) != 1 {
		t.Errorf("got %+v, error %v", records, err)
	}
}

func TestAFailingPartLosesNoResults(t *testing.T) {
	failed := errors.New("failed")
	var kept results
	err := newComparison("", t.TempDir(), shortSize, t.Logf).run([]part{
		{measure: func(part) (results, error) { return results{{}}, failed }},
		{measure: func(part) (results, error) { return results{{}}, nil }},
	}, func(r results) error { kept = append(kept, r...); return nil })
	if !errors.Is(err, failed) || len(kept) != 2 {
		t.Errorf("%d records, error %v", len(kept), err)
	}
}

// The second of the screening wins the rounds.
func TestTheFastestRedisCounts(t *testing.T) {
	rates := map[string][]float64{"a": {1}, "b": {4, 5}, "c": {3, 6}, "d": {2}}
	c := &comparison{size: shortSize, logf: t.Logf}
	c.bench = func(s *server, _ time.Duration, _ []string) (benchmarks.Result, string, error) {
		rate := rates[s.variant][0]
		rates[s.variant] = rates[s.variant][1:]
		return benchmarks.Result{Pairs: 1, PairsPerSec: rate}, "", nil
	}
	var servers []*server
	for _, variant := range []string{"a", "b", "c", "d"} {
		servers = append(servers, &server{target: "redis", variant: variant})
	}
	records, err := c.rounds(part{servers: each(servers, serial)})
	if best := records.latest(key{"", serial.name, "redis"}); err != nil || len(records) != 2 || best[0].Name() != "Redis c" || len(best[0].Screening) != 4 {
		t.Errorf("got %+v, error %v", records, err)
	}
}

func TestPairedRunsAlternate(t *testing.T) {
	clock := 0.0
	got, err := inTurn([]*server{{}, {}}, 3, func(*server) (float64, error) { clock++; return clock, nil })
	if err != nil || fmt.Sprint(got) != "[[1 4 5] [2 3 6]]" || pairedFigures("", got[0], got[1])["ratio"] != 5.0/6 {
		t.Errorf("got %v, error %v", got, err)
	}
}

func TestTheGuardKeepsEachCliffsBound(t *testing.T) {
	for value, failures := range map[any]int{0.01: 0, 1e6: 5, nil: 5} {
		var measured results
		for _, bound := range cliffBounds {
			measured = append(measured, record{Part: bound.part, Load: bound.load, Target: "ticketd",
				Trial: map[string]any{"worst_by_usual": value, "peak_mb": value, "disk_bytes_per_pair": value, "charged_bytes_per_pair": value, "late_by_all": value}})
		}
		if err := judgeCliffs(measured); strings.Count(fmt.Sprint(err), "the bound is") != failures {
			t.Errorf("%v: error %v", value, err)
		}
	}
}

// tryPart runs a part with real servers, too briefly for meaningful figures.
func tryPart(t *testing.T, bin, name string, length time.Duration) (records results, err error) {
	brief := size{rounds: 1, length: length, warm: 10 * time.Millisecond, many: 2000, idle: 50, kills: 1, paired: 1, pairedLength: length, calm: time.Second,
		manyRounds: 1, briefLength: length, fleet: shortSize.fleet, connectFor: time.Second, fleetCalm: shortSize.fleetCalm}
	c := newComparison(bin, filepath.Join(t.TempDir(), "scratch"), brief, t.Logf)
	parts, err := c.choose([]string{name})
	if err != nil {
		t.Fatal(err)
	}
	err = c.run(parts, func(r results) error { records = append(records, r...); return nil })
	if _, err := os.Stat(c.scratch); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the servers' data is still there: %v", err)
	}
	return records, err
}

func TestAMissingPeerIsReported(t *testing.T) {
	empty := t.TempDir()
	t.Setenv("PATH", empty)
	for name, want := range map[string]string{"memory": "redis-server is missing", "three": "etcd's server is missing"} {
		if _, err := tryPart(t, empty, name, 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", name, err, want)
		}
	}
}
