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
	for names, want := range map[string]string{
		"":                  "headline rivals-go rivals-java rivals-python rivals-typescript sizing handshakes holders failover watchers watch-libraries steady mass-expiry",
		"cliffs handshakes": "handshakes steady mass-expiry",
	} {
		parts, err := new(comparison).choose(strings.Fields(names))
		if got := partNames(parts); err != nil || got != want {
			t.Errorf("%q: got %s, error %v", names, got, err)
		}
	}
	if _, err := new(comparison).choose([]string{"sizing", "mysql"}); err == nil || !strings.Contains(err.Error(), `"mysql"`) {
		t.Errorf("error %v", err)
	}
}

func partNames(parts []part) string {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	return strings.Join(slices.Compact(names), " ")
}

var (
	serial    = load{"one at a time", 1, 1, 0, ""}
	pipelined = load{"64 connections, 16 in flight on each", 64, 16, 0, ""}
)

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
	good, broken := fakeServer("ticketd", &stopped, serial, pipelined), &server{create: func() (nodes, error) { return nil, failed }}
	for want, servers := range [][]*server{{broken, good}, {good, broken}, {good, good}} {
		stopped = nil
		if _, err := c.runPart(part{"p", "r", c.rounds, servers}); !errors.Is(err, failed) || len(stopped) != want {
			t.Errorf("%q, error %v", stopped, err)
		}
	}
	if runs != 2*len(good.loads)*(1+repeatsMax) {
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
	records, err := c.rounds(part{servers: []*server{{loads: []load{serial}}}})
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

func TestTheFastestRedisCounts(t *testing.T) {
	rates := map[string]float64{"a": 1, "b": 3, "c": 2}
	c := &comparison{size: shortSize, logf: t.Logf}
	c.bench = func(s *server, _ time.Duration, _ []string) (benchmarks.Result, string, error) {
		return benchmarks.Result{Pairs: 1, PairsPerSec: rates[s.variant]}, "", nil
	}
	var servers []*server
	for _, variant := range []string{"a", "b", "c"} {
		servers = append(servers, &server{target: "redis", variant: variant, loads: []load{serial}})
	}
	records, err := c.rounds(part{servers: servers})
	if best := records.latest(key{"", serial.name, "redis"}); err != nil || len(records) != 3 || best[0].Variant != "b" {
		t.Errorf("got %+v, error %v", records, err)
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

// tryParts runs parts with real servers, too briefly for meaningful figures.
func tryParts(t *testing.T, bin string, length time.Duration, choose func(*comparison) ([]part, error)) (records results, err error) {
	brief := size{rounds: 1, length: length, warm: 10 * time.Millisecond, many: 2000, idle: 50, calm: time.Second,
		manyRounds: 1, briefLength: length, fleet: shortSize.fleet, fleetCalm: shortSize.fleetCalm, handOffs: 1}
	c := newComparison(bin, filepath.Join(t.TempDir(), "scratch"), brief, t.Logf)
	parts, err := choose(c)
	if err != nil {
		t.Fatal(err)
	}
	err = c.run(parts, func(r results) error { records = append(records, r...); return nil })
	if _, err := os.Stat(c.scratch); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the servers' data is still there: %v", err)
	}
	return records, err
}

func named(name string) func(*comparison) ([]part, error) {
	return func(c *comparison) ([]part, error) { return c.choose([]string{name}) }
}

func TestAMissingPeerIsReported(t *testing.T) {
	empty := t.TempDir()
	t.Setenv("PATH", empty)
	t.Setenv("REDIS_SERVER", "")
	for name, want := range map[string]string{rivalsGo: "redis-server is missing", headline: "etcd's server is missing"} {
		if _, err := tryParts(t, empty, 0, named(name)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", name, err, want)
		}
	}
}
