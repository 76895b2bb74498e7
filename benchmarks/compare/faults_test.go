package main

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func faultRecord(target, system, fault string, overlaps, lost, gap float64) record {
	return record{Target: target, Variant: system, Load: fault, Trial: map[string]any{"overlaps": overlaps, "lost": lost, "gap_s": gap}}
}

func TestFaultsAreJudgedByOurPromisesAndTheControl(t *testing.T) {
	for name, c := range map[string]struct {
		trial record
		fails bool
	}{
		"no harm on disk":                    {faultRecord("ticketd", "disk", "kill", 0, 0, 1), false},
		"an overlap on disk":                 {faultRecord("ticketd", "disk", "kill", 1, 0, 1), true},
		"an overlap in memory":               {faultRecord("ticketd", "memory", "restart", 1, 0, 1), true},
		"a loss on disk beside the majority": {faultRecord("ticketd", "disk", "partition", 0, 1, 1), true},
		"losses on one cut-off machine":      {faultRecord("ticketd", "disk", "one-machine", 0, 10, 25), true},
		"losses on disk in an outage":        {faultRecord("ticketd", "disk", "outage", 0, 20, 56), false},
		"an overlap after an outage":         {faultRecord("ticketd", "disk", "outage", 1, 20, 56), true},
		"losses in memory":                   {faultRecord("ticketd", "memory", "restart", 0, 20, 1), false},
		"harm to a rival":                    {faultRecord("etcd", "etcd", "freeze", 5, 5, 1), false},
		"the control overlaps":               {faultRecord("redis", "redis-defaults", "partition", 10, 0, 1), false},
		"the control is blind":               {faultRecord("redis", "redis-defaults", "partition", 0, 10, 1), true},
		"the control under a mild fault":     {faultRecord("redis", "redis-defaults", "loss", 0, 0, 1), false},
	} {
		if err := judgeFaultTrial(c.trial, tableConditions); (err != nil) != c.fails {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestHeavyLossMayCostLocksOnlyIfItHitsTheClientsAndNotEachTime(t *testing.T) {
	for _, c := range []struct {
		lost                []float64
		spareClients, fails bool
	}{
		{[]float64{3}, false, false},
		{[]float64{4}, false, true},
		{[]float64{0, 3, 4, 4, 9, 9, 20, 20}, false, false},
		{[]float64{0, 4, 4, 4, 9, 9, 20, 20}, false, true},
		{[]float64{0, 0}, true, false},
		{[]float64{0, 1}, true, true},
	} {
		conditions := tableConditions
		conditions.spareClients = c.spareClients
		measured := results{faultRecord("ticketd", "disk", "kill", 0, 0, 1), faultRecord("etcd", "etcd", "heavy-loss", 0, 0, 1)}
		var err error
		for _, lost := range c.lost {
			trial := faultRecord("ticketd", "disk", "heavy-loss", 0, lost, 1)
			measured, err = append(measured, trial), errors.Join(err, judgeFaultTrial(trial, conditions))
		}
		if err = errors.Join(err, judgeLossesByChance(measured, conditions)); (err != nil) != c.fails {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestFaultsAndSystemsAreChosenByName(t *testing.T) {
	for names, trials := range map[string]int{"": 85, "etcd": 17, "disk heavy-loss": 8, "-runs 3 disk kill heavy-loss": 6, "freeze": 5, "kill disk redis": 2} {
		if plan, err := planFaults(strings.Fields(names)); err != nil || len(plan.trials()) != trials {
			t.Errorf("%q: got %v, error %v", names, plan, err)
		}
	}
	if _, err := planFaults([]string{"etcd", "flood"}); err == nil || !strings.Contains(err.Error(), `"flood"`) {
		t.Errorf("an unknown name: got %v", err)
	}
}

func TestTheFaultTableShowsTheRangeOfTheRuns(t *testing.T) {
	got := faultPlan{systems: faultSystems[:3], faults: faultKinds[:1]}.table(results{
		faultRecord("ticketd", "disk", "kill", 0, 0, 0.81), faultRecord("ticketd", "disk", "kill", 0, 0, 0.84),
		faultRecord("ticketd", "disk", "loss", 9, 9, 9),
		faultRecord("etcd", "etcd", "kill", 3, 4, 12.4), faultRecord("etcd", "etcd", "kill", 0, 4, 2),
	})
	if want := "| The leader is killed | 0/0/0.8 | not measured | **0–3**/**4**/2.0–12 |\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s", got)
	}
}

func TestARepeatedFaultShowsTheLossesOfEachTrial(t *testing.T) {
	got := faultPlan{systems: faultSystems[2:3], faults: faultKinds[:1], runs: 3}.table(results{
		faultRecord("etcd", "etcd", "kill", 0, 19, 1), faultRecord("etcd", "etcd", "kill", 0, 0, 1), faultRecord("etcd", "etcd", "kill", 0, 2, 1),
	})
	if want := "| 0/**0–19**/1.0 |\n| … the locks lost in each trial | 0, 2, 19 |\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s", got)
	}
}

func TestOtherConditionsExcuseLossesButNoOverlap(t *testing.T) {
	plan, err := planFaults(strings.Fields("-congestion bbr -round-trip 20ms -old-kernel -rto-min 10ms"))
	want := faultConditions{congestion: "bbr", roundTrip: 20 * time.Millisecond, oldKernel: true, rtoMin: 10 * time.Millisecond}
	if err != nil || plan.conditions != want {
		t.Fatalf("got %+v, error %v", plan.conditions, err)
	}
	if err := judgeFaultTrial(faultRecord("ticketd", "disk", "heavy-loss", 0, 5, 1), want); err != nil {
		t.Error(err)
	}
	if judgeFaultTrial(faultRecord("ticketd", "disk", "heavy-loss", 1, 5, 1), want) == nil {
		t.Error("an overlap has passed")
	}
}

func TestOnlyThePlainFaultPlanIsRecorded(t *testing.T) {
	for args, want := range map[string]bool{"": true, "disk": false, "kill": false, "-runs 1": false, "-old-kernel": false} {
		if plan, err := planFaults(strings.Fields(args)); err != nil || plan.isWholeTable() != want {
			t.Errorf("%q: got %v, error %v", args, plan.isWholeTable(), err)
		}
	}
}

func TestBadFlagsForFaultsAreRefused(t *testing.T) {
	for _, args := range []string{"-runs -1", "-round-trip 20", "-rto-min -1s", "-build no-such-commit", "-flood", "disk -runs 2"} {
		if _, err := planFaults(strings.Fields(args)); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}

func TestOnlyTheFaultRunsOfTheLatestCommitAreKept(t *testing.T) {
	home := t.TempDir()
	for _, m := range []machine{{Time: "1", Commit: "old"}, {Time: "2", Commit: "new"}, {Time: "3", Commit: "new-dirty"}} {
		if err := recordFaults(results{{machine: m}}, home); err != nil {
			t.Fatal(err)
		}
	}
	if kept, err := readResults(home); err != nil || len(kept) != 2 || kept[0].Time != "2" {
		t.Errorf("got %+v, error %v", kept, err)
	}
}

func TestTheComparisonShowsTheRecordedFaults(t *testing.T) {
	t.Chdir("../..")
	all, err := readResults(faultHome)
	if err != nil {
		t.Fatal(err)
	}
	if text := contents(t, faultPage); generated(t, updateFaultTable, all, text) != text {
		t.Errorf("%s is out of date: run benchmarks/run draw", faultPage)
	}
}
