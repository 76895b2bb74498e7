package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"ticketing/test/need"
)

// sample is two comparisons. The second repeats part of the first, with worse results.
func sample() results {
	m := machine{Time: "2030-01-02T03:04:05Z", Commit: "abc", CPU: "Some <CPU>", CPUs: 2, Kernel: "Linux 6", Go: "go1.26", Redis: "7.0", FsyncUS: 90}
	later := m
	later.Time, later.Commit, later.Etcd = "2030-01-03T00:00:00Z", "def", "3.7.9"
	r := func(m machine, part, load, target string, pairs float64) record {
		return record{machine: m, Part: part, Load: load, Target: target, PairsPerSec: pairs, Runs: []float64{pairs}, P50: 1, P99: 2, P999: 3}
	}
	open := func(l load, target string, rate, first float64) record {
		o := r(later, "memory", l.name, target, rate)
		o.Rate, o.P50, o.P99 = rate, first, 40*first
		o.Curve = [][2]float64{{0, 0}, {50, first}, {99, 40 * first}, {100, 50 * first}}
		return o
	}
	weigh := func(part, load, target string, held, conns int, mb uint64) record {
		return record{machine: later, Part: part, Load: load, Target: target, Held: held, Conns: conns, EmptyBytes: 10e6, ResidentBytes: mb * 1e6}
	}
	hot := r(later, "hot", hotMany.name, "ticketd", 900)
	fail := record{machine: later, Part: "failover", Load: "failover", Target: "ticketd", Trial: map[string]any{"p50_ms": 120.0, "max_ms": 300.0, "gaps_ms": []any{120.0, 300.0, 90.0}}}
	return results{
		r(m, "memory", parallel.name, "ticketd", 5000), r(m, "memory", parallel.name, "redis", 4000), r(m, "memory", parallel.name, "echo", 6000),
		r(m, "memory", pipelined.name, "ticketd", 7000), r(m, "memory", pipelined.name, "redis", 1000),
		r(later, "memory", parallel.name, "ticketd", 3000), r(later, "memory", parallel.name, "redis", 6000),
		open(half, "ticketd", 3500, 10), open(most, "ticketd", 5600, 20), open(half, "redis", 500, 30),
		r(later, "three", serial.name, "ticketd", 900), r(later, "three", serial.name, "etcd", 300),
		hot, r(later, "hot", serial.name, "ticketd", 600),
		weigh("held", heldMemory, "ticketd", 1_000_000, 0, 110), weigh("held", heldMemory, "redis", 1_000_000, 0, 210),
		weigh("idle", idleMemory, "ticketd", 0, 10_000, 60), weigh("idle", idleMemory, "redis", 0, 10_000, 30), fail,
	}
}

func TestFiguresAreComparedWithinOneComparison(t *testing.T) {
	b := sample()
	if d := b.against(key{"memory", parallel.name, "redis", 0}); d == nil || d.Ratio() != 0.5 {
		t.Errorf("the later one is to count: %+v", d)
	}
	if d := b.against(key{"memory", parallel.name, "echo", 0}); d == nil || d.Ours.PairsPerSec != 5000 {
		t.Errorf("only the earlier one had both: %+v", d)
	}
	if d := b.against(key{"three", parallel.name, "etcd", 0}); d != nil {
		t.Errorf("never measured: %+v", d)
	}
}

func TestReportShowsTheLatestFigures(t *testing.T) {
	got := generated(t, writeReport, sample(), "")
	for _, want := range []string{
		"- 2 × Some <CPU>, Linux 6\n- Appending 4 KiB to a file and syncing it takes 90 µs.\n- Go 1.26; Redis 7.0; etcd 3.7.9\n",
		"| 64 connections | Redis | 3,000 | 6,000 | 0.50 (0.50 to 0.50) |",
		"| 64 connections, 16 in flight on each | Redis | 7,000 | 1,000 | 7.00 (7.00 to 7.00) |",
		"| 64 connections | bare gnet echo | 5,000 | 6,000 | 0.83 (0.83 to 0.83) |",
		"| open loop at 80 % of its maximum | 5,600 | 20 / 800 / 3 / 0 |",
		"| ticketd | 1,000,000 keys held | 110 | 10 | 100 |", "| Redis | 10,000 idle connections | 30 | 10 | 2000 |",
		"| ticketd | 120 | 300 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func TestReportLeavesOutTheBaselineAndWhatWasNotMeasured(t *testing.T) {
	got := generated(t, writeReport, results{
		{Part: "steady", Load: leaderMemory, Target: "ticketd", Trial: map[string]any{"peak_mb": 650.0}},
		{Part: "steady", Load: leaderMemory, Target: "baseline", Trial: map[string]any{"peak_mb": 999.0}},
		{Part: "expiry", Load: "expiry", Target: "ticketd", Trial: map[string]any{"late": percentiles([]time.Duration{3e6, 1e6, 2e6})}},
	}, "")
	for text, want := range map[string]bool{"| 650 MB |": true, "median | 2.0 ms |": true, "p99 | 3.0 ms |": true, "999": false, "a free key": false} {
		if strings.Contains(got, text) != want {
			t.Errorf("want %q: %v, in\n%s", text, want, got)
		}
	}
}

func TestASectionNamesTheReleaseOfItsLatestFigures(t *testing.T) {
	measured := func(time, release, part string) record {
		return record{machine: machine{Time: time, Release: release}, Part: part, Target: "ticketd"}
	}
	got := generated(t, writeReport, results{measured("1", "7.0.0", "loops"), measured("1", "7.0.0", "latency"), measured("2", "7.1.0", "loops")}, "")
	for _, want := range []string{"I/O loops\n\n*Measured with the code for 7.1.0.*", "bare echo\n\n*Measured with the code for 7.0.0.*"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func contents(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func tempFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// generated returns what write makes of a file with the given text.
func generated(t *testing.T, write func(results, string) error, all results, text string) string {
	t.Helper()
	file := tempFile(t, text)
	if err := write(all, file); err != nil {
		t.Fatal(err)
	}
	return contents(t, file)
}

// Bars are scaled within one load of one comparison, and failovers are sorted.
func TestTheSeriesOfTheCharts(t *testing.T) {
	got := map[string]string{}
	for _, s := range newReport(sample()).series() {
		if s.Points == nil {
			got[s.Chart] += fmt.Sprintf("%s %.0f; ", s.Server, s.Value)
		} else {
			got[s.Chart] += fmt.Sprintf("%s %.0f %v; ", s.Server, s.Points[:2], s.Dashed)
		}
	}
	want := map[string]string{
		"throughput": "ticketd 50; redis 100; ticketd 83; echo 100; ticketd 100; redis 14; ticketd 100; etcd 33; ",
		"memory":     "ticketd 110; redis 210; ticketd 60; redis 30; ",
		"latency":    "ticketd [[0 0] [50 10]] true; ticketd [[0 0] [50 20]] false; redis [[0 0] [50 30]] true; ",
		"failover":   "ticketd [[90 33] [120 67]] false; ",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestThousands(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 7: "7", 1.25: "1.2", 999.4: "999", 1000: "1,000", 1234567: "1,234,567"} {
		if got := thousands(v); got != want {
			t.Errorf("%v: %s", v, got)
		}
	}
}

func TestResultsAreStoredInOneFilePerComparison(t *testing.T) {
	home, all := t.TempDir(), sample()
	if _, err := readResults(home); err == nil {
		t.Error("no error without results")
	}
	if err := errors.Join(all[5:].appendTo(home), all[:5].appendTo(home)); err != nil {
		t.Fatal(err)
	}
	if got, err := readResults(home); err != nil || !reflect.DeepEqual(got, all) {
		t.Errorf("got %+v, error %v", got, err)
	}
	if files, err := os.ReadDir(filepath.Join(home, "results")); err != nil || len(files) != 2 {
		t.Errorf("files %v, error %v", files, err)
	}
	if err := os.WriteFile(filepath.Join(home, "results", "x.jsonl"), []byte("{"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := readResults(home); err == nil || !strings.Contains(err.Error(), "x.jsonl") {
		t.Errorf("error %v", err)
	}
}

func TestTheSummaryGoesBetweenTheMarkers(t *testing.T) {
	for _, text := range []string{"nothing", summaryBegin, summaryEnd + summaryBegin} {
		if err := updateSummary(sample(), tempFile(t, text)); err == nil {
			t.Errorf("%q passes", text)
		}
	}
	got := generated(t, updateSummary, rivalsRun("1", 50), "before\n"+summaryBegin+"stale\n"+summaryEnd+"after\n")
	for _, want := range []string{"before\n" + summaryBegin + "\n| Our", ".\n\n" + summaryEnd + "after\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func recorded(t *testing.T) results {
	t.Chdir("../..")
	all, err := readResults("benchmarks")
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestThePagesShowTheRecordedResults(t *testing.T) {
	all := recorded(t)
	for file, write := range map[string]func(results, string) error{"benchmarks/RESULTS.md": writeReport, "README.md": updateSummary} {
		if text := contents(t, file); generated(t, write, all, text) != text {
			t.Errorf("%s is out of date: run benchmarks/run draw", file)
		}
	}
}

func TestTheChartsShowTheRecordedResults(t *testing.T) {
	need.Nightly(t)
	dir := t.TempDir()
	if err := drawCharts(recorded(t), dir); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"throughput.svg", "latency.svg", "memory.svg", "failover.svg"} {
		if contents(t, filepath.Join(dir, name)) != contents(t, "benchmarks/results/"+name) {
			t.Errorf("%s is out of date: run benchmarks/run draw", name)
		}
	}
}

func TestAShortRunSaysSo(t *testing.T) {
	for _, short := range []bool{false, true} {
		all := sample()
		all[0].Short = short
		if strings.Contains(generated(t, writeReport, all, ""), "short runs") != short {
			t.Errorf("short: %v", short)
		}
	}
}

func TestSequencerCostsAreReadFromItsBenchmark(t *testing.T) {
	costs, err := sequencerCosts("BenchmarkSequencer-2 100 5 ns/op 500.0 ns/command 8000 ns/round\n")
	got := generated(t, writeReport, results{{Part: "sequencer", Load: "sequencer", Target: "ticketd", Trial: costs}}, "")
	if err != nil || !strings.Contains(got, "| Time per round | 8.00 µs |\n| Time per command | 0.50 µs |") {
		t.Errorf("error %v:\n%s", err, got)
	}
	if _, err := sequencerCosts("PASS"); err == nil {
		t.Error("no error without figures")
	}
}
