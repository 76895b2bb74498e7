package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAGoalRunsOnlyWhatItNeeds(t *testing.T) {
	for names, want := range map[string]string{
		"go-alone":                 "ordinary-go: ticketd 1, redis 1",
		"go-relay go-shared":       "ordinary-go: relay 1, ticketd 2, redis 1",
		"ordinary-disk":            "ordinary-disk: ticketd-1.3.0 2, ticketd 2, sync 1, redis 1",
		"disk-alone ordinary-java": "ordinary-java: ticketd 1, redis 1; ordinary-disk: ticketd 1, sync 1",
	} {
		for _, choose := range []func(*comparison, []string) ([]part, error){(*comparison).choose, (*comparison).chooseFigure} {
			parts, err := choose(new(comparison), strings.Fields(names))
			var got []string
			for _, p := range parts {
				var servers []string
				for _, s := range p.servers {
					servers = append(servers, fmt.Sprint(s.target, " ", len(s.loads)))
				}
				got = append(got, p.name+": "+strings.Join(servers, ", "))
			}
			if err != nil || strings.Join(got, "; ") != want {
				t.Errorf("%s: got %q, error %v", names, got, err)
			}
		}
	}
	if _, err := new(comparison).chooseFigure([]string{"go-alone", "go-lonely"}); err == nil {
		t.Error("an unknown goal is accepted")
	}
}

// ordinaryRun has ticketd at half of each peer's rate, with 0.6 of its context switches.
func ordinaryRun() (all results) {
	for _, g := range goals {
		all = append(all,
			record{Part: g.part, Load: g.load.name, Target: "ticketd", PairsPerSec: 50, Runs: []float64{50}, costs: costs{100, 200, 30, 12}},
			record{Part: g.part, Load: g.load.name, Target: g.peer, PairsPerSec: 100, Runs: []float64{100}, costs: costs{40, 80, 15, 20}})
	}
	return all
}

func TestEachGoalGetsAVerdict(t *testing.T) {
	all := slices.DeleteFunc(ordinaryRun(), func(r record) bool { return r.Part == ordinaryJava })
	got := all.verdicts(goals)
	for _, want := range []string{
		"go-alone: 0.5 times the rate; must, at least 0.35: holds; aim, at least 0.6: MISSED",
		"go-relay: 2 times as long; aim, at most 1.2: MISSED",
		"go-separate: 0.5 times the rate; must, at least 0.9: MISSED; aim, at least 1.5: MISSED",
		"java-one-key: NOT MEASURED",
		"disk-switches: 0.6 times the context switches; must, at most 0.7: holds; aim, at most 0.45: MISSED",
		"disk-alone: 2 times as long; must, at most 2: holds; aim, at most 1.3: MISSED",
		"    acquire: p50 100 / 40 µs, p99 200 / 80 µs; for a pair: 30.0 / 15.0 µs on the leader, 12.0 / 20.0 context switches",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, strings.Join(got, "\n"))
		}
	}
}

func TestTheReportShowsTheCostsBesideThePeers(t *testing.T) {
	all := ordinaryRun()
	for i := range all {
		if all[i].Target == "relay" {
			all[i].costs = costs{}
		}
	}
	got := generated(t, writeReport, all, "")
	for _, want := range []string{
		"| Python, 16 processes | redis-py's `Lock` on Redis | 50 | 100 | 0.50 (0.50 to 0.50) | 100 / 200 | 40 / 80 | 30 / 15 | 12 / 20 | no |\n",
		"| Go, one caller | two bare relayed round trips | 50 | 100 | 0.50 (0.50 to 0.50) | 100 / 200 | | | | no |\n",
		"| no |\n\n### Three members on disk\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func TestTheSummaryHasAColumnForTheClusterInMemory(t *testing.T) {
	got := generated(t, updateSummary, append(recommendedRun("1", 10, rivals), ordinaryRun()...), summaryBegin+summaryEnd)
	for _, want := range []string{
		"| Ratio in memory |\n|---|--:|---|--:|--:|--:|\n",
		"| Go, one caller | 10 | redislock on Redis | 100 | 0.10× (0.10 to 0.10) | 0.50× (0.50 to 0.50) |\n",
		"| Curator on ZooKeeper | 100 | 0.10× (0.10 to 0.10) | |\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func TestTheBusiestNodeIsChargedAsTheLeader(t *testing.T) {
	var got costs
	got.charge([]nodeUsage{{time.Hour, 5}, {0, 0}, {0, 10}}, []nodeUsage{{time.Hour + 1e6, 105}, {3e6, 200}, {2e6, 110}}, 100)
	if got != (costs{LeaderCPU: 30, Switches: 4}) {
		t.Errorf("got %+v", got)
	}
}

func TestContextSwitchesAreCounted(t *testing.T) {
	before, err := contextSwitches(os.Getpid())
	if _, err := output("sleep", "0.01"); err != nil { // waiting for it is a switch
		t.Fatal(err)
	}
	if after, _ := contextSwitches(os.Getpid()); err != nil || after <= before {
		t.Errorf("%d and then %d, error %v", before, after, err)
	}
}

func TestALibrarySaysWhenItsMeasurementBegins(t *testing.T) {
	// The program goes on only when begun has been called.
	script := `read line; echo '{"begun": true}'; read line; echo '{"seconds": 2, "pairs": 8, "acquire_p50_us": 7}'`
	l := &library{command: []string{"sh", "-c", script}}
	defer l.stop()
	got, _, err := l.run(nil, callers(1), time.Second, false, func() { _, _ = fmt.Fprintln(l.input) })
	if err != nil || got.PairsPerSec != 4 || got.AcquireP50 != 7 {
		t.Errorf("got %+v, error %v", got, err)
	}
}
