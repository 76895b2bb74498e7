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
	"ticketing/test/need"
)

func TestMedian(t *testing.T) {
	for _, c := range []struct {
		values []float64
		want   float64
	}{{nil, 0}, {[]float64{3}, 3}, {[]float64{9, 1, 5}, 5}, {[]float64{4, 1, 3, 2}, 2.5}} {
		if got := median(c.values); got != c.want {
			t.Errorf("of %v: %v", c.values, got)
		}
	}
}

// Each figure is the median of its own, whichever round it comes from.
func TestARecordTakesTheMedians(t *testing.T) {
	var r record
	curve := func(a, b float64) [][2]float64 { return [][2]float64{{50, a}, {100, b}} }
	r.summarise([]benchmarks.Result{
		{PairsPerSec: 100, P50: 5, P99: 9, P999: 30, Max: 70, Errors: 1, Curve: curve(5, 70), Rate: 150},
		{PairsPerSec: 300, P50: 1, P99: 8, P999: 10, Max: 90, Retries: 4, Curve: curve(1, 90), Rate: 150},
		{PairsPerSec: 200, P50: 3, P99: 7, P999: 20, Max: 80, Errors: 2, TimedOut: 6, LateP99: 4, Curve: curve(3, 80), Rate: 150},
	})
	if r.PairsPerSec != 200 || r.P50 != 3 || r.P99 != 8 || r.P999 != 20 || r.Max != 80 || r.Errors != 3 || r.Retries != 4 ||
		len(r.Runs) != 3 || r.TimedOut != 6 || r.LateP99 != 0 || r.Rate != 150 || !slices.Equal(r.Curve, curve(3, 80)) {
		t.Errorf("got %+v", r)
	}
}

func TestPartsAreChosenByName(t *testing.T) {
	var c comparison
	if got, err := c.choose(nil); err != nil || len(got) != len(c.parts()) {
		t.Errorf("got %v, error %v", got, err)
	}
	if got, err := c.choose([]string{"idle", "hot"}); err != nil || len(got) != 2 || got[0].name != "hot" || got[1].name != "idle" {
		t.Errorf("got %v, error %v", got, err)
	}
	if _, err := c.choose([]string{"idle", "mysql"}); err == nil || !strings.Contains(err.Error(), `"mysql"`) {
		t.Errorf("error %v", err)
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

// All take turns, in each round for each load, every other round the other way;
// the first round is short and does not count. Then come the open loops, at shares
// of what each did at most, but not on the floor.
func TestServersTakeTurns(t *testing.T) {
	var asked []string
	c := &comparison{size: size{rounds: 2, length: time.Second, warm: time.Millisecond}, logf: t.Logf}
	rates := map[*server]float64{}
	c.bench = func(s *server, length time.Duration, args []string) (benchmarks.Result, string, error) {
		rates[s] += 100
		asked = append(asked, fmt.Sprint(s.target, " ", length, " ", strings.Join(args, " ")))
		return benchmarks.Result{Pairs: 1, PairsPerSec: rates[s]}, "command", nil
	}
	records, err := c.runPart(part{"p", "r", c.closedAndOpen, []*server{
		fakeServer("ticketd", &asked, load{"one", "-one"}, pipelined), fakeServer("redis", &asked, pipelined), fakeServer("echo", &asked, pipelined),
	}})
	if err != nil {
		t.Fatal(err)
	}
	shape, open := " --conns=64 --pipeline=16", " --conns=64 --pipeline=64 --rate="
	want := []string{
		"ticketd 1ms -one", "echo 1ms" + shape, "redis 1ms" + shape, "ticketd 1ms" + shape,
		"ticketd 1s -one", "ticketd 1s" + shape, "redis 1s" + shape, "echo 1s" + shape,
		"ticketd 1s -one", "echo 1s" + shape, "redis 1s" + shape, "ticketd 1s" + shape,
		// 400 and 600 pairs a second were done by ticketd, 200 and 300 by redis.
		"redis 1ms" + open + "125", "ticketd 1ms" + open + "250", "redis 1ms" + open + "200", "ticketd 1ms" + open + "400",
		"ticketd 1s" + open + "250", "redis 1s" + open + "125", "ticketd 1s" + open + "400", "redis 1s" + open + "200",
		"redis 1s" + open + "125", "ticketd 1s" + open + "250", "redis 1s" + open + "200", "ticketd 1s" + open + "400",
		"echo stops", "redis stops", "ticketd stops",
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
	if len(figures) != 8 || figures[0] != (key{"p", "one", "ticketd", 0}) || figures[7] != (key{"p", most.name, "redis", 0}) {
		t.Errorf("got %+v", figures)
	}
}

func TestAPartEndsAtTheFirstErrorAndStopsItsServers(t *testing.T) {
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
		if _, err := c.runPart(part{"p", "r", c.closedAndOpen, servers}); !errors.Is(err, failed) || len(stopped) != want {
			t.Errorf("%q, error %v", stopped, err)
		}
	}
	if runs != 1+repeatsMax {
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

func TestTheGuardJudgesByTheBestRound(t *testing.T) {
	judge := func(recorded results, ours ...float64) error {
		now := results{
			{Part: "memory", Load: parallel.name, Target: "ticketd", Runs: ours},
			{Part: "memory", Load: parallel.name, Target: "redis", Runs: []float64{100, 100, 100}},
		}
		return (&comparison{logf: t.Logf}).judge(recorded, now, now[1].key())
	}
	if err := judge(sample(), 1, 26, 2, 3); err != nil { // a round of Redis was omitted
		t.Error(err)
	}
	if err := judge(sample(), 19, 3, 19); err == nil || !strings.Contains(err.Error(), "at best 0.19 times Redis, recorded 0.50") {
		t.Errorf("error %v", err)
	}
	if err := judge(nil, 100, 100, 100); err == nil {
		t.Error("passes without anything to compare with")
	}
}

// tryPart runs a part with real servers, too briefly for meaningful figures.
func tryPart(t *testing.T, bin, name string, length time.Duration) (records results, err error) {
	brief := size{rounds: 1, length: length, warm: 10 * time.Millisecond, many: 2000, idle: 50, kills: 1}
	c := newComparison(bin, filepath.Join(t.TempDir(), "scratch"), brief, t.Logf)
	parts, err := c.choose([]string{name})
	if err != nil {
		t.Fatal(err)
	}
	err = c.run(parts, func(r results) error { records = r; return nil })
	if _, err := os.Stat(c.scratch); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the servers' data is still there: %v", err)
	}
	return records, err
}

func TestAMissingPeerIsReported(t *testing.T) {
	empty := t.TempDir()
	t.Setenv("PATH", empty)
	for name, want := range map[string]string{"hot": "redis-server is missing", "three": "etcd's server is missing"} {
		if _, err := tryPart(t, empty, name, 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", name, err, want)
		}
	}
}

func TestThePartsWithRealServers(t *testing.T) {
	need.Nightly(t)
	need.Program(t, "redis-server")
	bin := t.TempDir()
	_, err1 := output("go", "build", "-o", bin, "../../cmd/ticketd", "../../cmd/ticketbench", "../echoserver", "../trials")
	_, err2 := output("go", "build", "-C", "../etcdserver", "-o", filepath.Join(bin, "etcdserver"), ".")
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"memory": 18, "disk": 21, "three": 12, "hot": 6, "vain": 3, "held": 10, "idle": 2, "failover": 2, "expiry": 1} {
		t.Run(name, func(t *testing.T) {
			var records results
			var err error
			// On a busy machine no pair may finish in a short run, which is then omitted.
			for length := 150 * time.Millisecond; err == nil && len(records) < want && length < time.Minute; length *= 4 {
				records, err = tryPart(t, bin, name, length)
			}
			if err != nil || len(records) != want {
				t.Fatalf("%d records, error %v", len(records), err)
			}
			for _, r := range records {
				checkRecord(t, r)
			}
			generated(t, writeReport, records, "")
		})
	}
}

func checkRecord(t *testing.T, r record) {
	t.Helper()
	complete := len(r.Runs) == 1 && r.P50 <= r.Max && len(r.Curve) > 0 && (r.PairsPerSec > 0 || r.TimedOut > 0)
	switch r.Load {
	case heldMemory, idleMemory:
		complete = r.ResidentBytes > 1<<20 && r.EmptyBytes > 1<<20 && r.Held+r.Conns > 0
	case "failover", "expiry":
		complete = strings.Contains(figures(r.Trial), "p50_ms")
	}
	if !complete || r.Go == "" || r.FsyncUS <= 0 || r.Command == "" ||
		(r.Rate > 0) != (strings.HasPrefix(r.Load, "open loop") || r.Load == waited.name) || (r.TimedOut > 0) != (r.Part == "vain") {
		t.Errorf("got %+v", r)
	}
}
