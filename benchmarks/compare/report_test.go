package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

// sample is two comparisons. The second repeats part of the first, with worse results.
func sample() results {
	m := machine{Time: "2030-01-02T03:04:05Z", Commit: "abc", CPU: "Some <CPU>", CPUs: 2, Kernel: "Linux 6", Go: "go1.26", Redis: "7.0", FsyncUS: 90}
	later := m
	later.Time, later.Commit, later.Etcd = "2030-01-03T00:00:00Z", "def", "3.7.9"
	r := func(m machine, part, load, target string, pairs float64) record {
		return record{machine: m, Part: part, Load: load, Target: target, PairsPerSec: pairs, Runs: []float64{pairs}, P50: 1, P99: 2, P999: 3}
	}
	memory := record{machine: later, Part: "steady", Load: leaderMemory, Target: "ticketd", Trial: map[string]any{"peak_mb": 650.0}}
	return results{
		r(m, rivalsGo, goAlone.name, "ticketd", 5000), r(m, rivalsGo, goAlone.name, "redis", 4000),
		r(m, rivalsGo, goSeparate.name, "ticketd", 7000), r(m, rivalsGo, goSeparate.name, "redis", 1000),
		r(later, rivalsGo, goAlone.name, "ticketd", 3000), r(later, rivalsGo, goAlone.name, "redis", 6000),
		r(later, rivalsGo, goSeparate.name, "ticketd", 600), memory,
	}
}

func TestReportShowsTheLatestFiguresOfOneComparison(t *testing.T) {
	all := sample()
	all[2].placement = placement{[]int{0, 1}, []int{2}}
	got := generated(t, writeReport, all, "")
	for text, want := range map[string]bool{
		"- 2 × Some <CPU>, Linux 6\n- Appending 4 KiB to a file and syncing it takes 90 µs.\n- Go 1.26; Redis 7.0; etcd 3.7.9\n": true,

		"| one caller | one Redis, redislock | 3,000 / 6,000 | 0.50× | 0.50 to 0.50 |":          true,
		"| 64 separate clients | one Redis, redislock | 7,000 / 1,000 | 7.00× | 7.00 to 7.00 |": true, // only the earlier one had both
		"| 2 + 1 |\n":             true,
		"| 650 MB |":              true,
		"rueidis":                 false,
		"Largest size of a store": false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("want %q: %v, in\n%s", text, want, got)
		}
	}
}

func TestASectionNamesTheReleasesOfItsLatestFigures(t *testing.T) {
	measured := func(time, release, part string) record {
		return record{machine: machine{Time: time, Release: release}, Part: part}
	}
	r := newReport(results{measured("1", "1.8.0", rivalsGo), measured("2", "1.9.0", rivalsJava), measured("3", "1.10.0", rivalsGo)})
	if got := r.CodeOf(rivalsGo, rivalsJava, rivalsPython); got != "*Measured with the code for 1.9.0 and 1.10.0.*" {
		t.Errorf("got %s", got)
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

func TestThePictureHasEveryCellOfTheTable(t *testing.T) {
	need.Slow(t)
	panels := rivalsRun("1", 50).panels()
	if len(panels) != len(questions) {
		t.Fatalf("got %v", panels)
	}
	for _, p := range panels {
		if fmt.Sprint(p.Bars) != "[{ticketing 50 50} {three Redis 100 100} {three etcd 100 100} {one plain Redis 100 100}]" {
			t.Errorf("got %v", p)
		}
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
	if err := errors.Join(all[4:].appendTo(home), all[:4].appendTo(home)); err != nil {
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
	need.Slow(t)
	for _, text := range []string{"nothing", summaryBegin, summaryEnd + summaryBegin} {
		if err := updateSummary(sample(), tempFile(t, text)); err == nil {
			t.Errorf("%q passes", text)
		}
	}
	got := generated(t, updateSummary, rivalsRun("1", 50), "before\n"+summaryBegin+"stale\n"+summaryEnd+"after\n")
	for _, want := range []string{"before\n" + summaryBegin + "\nThe table", ".\n\n" + summaryEnd + "after\n"} {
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
	for file, write := range map[string]func(results, string) error{
		"benchmarks/RESULTS.md": writeReport, "README.md": updateSummary, "benchmarks/" + methodPage: updateMethod,
	} {
		if text := contents(t, file); generated(t, write, all, text) != text {
			t.Errorf("%s is out of date: run benchmarks/run draw", file)
		}
	}
}

func TestThePictureShowsTheRecordedResults(t *testing.T) {
	need.Nightly(t)
	const file = "benchmarks/results/headline.svg"
	if generated(t, drawPicture, recorded(t), "") != contents(t, file) {
		t.Errorf("%s is out of date: run benchmarks/run draw", file)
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
