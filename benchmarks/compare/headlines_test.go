package main

import (
	"slices"
	"strings"
	"testing"

	"ticketing/benchmarks"
)

func TestTheSummaryHasSixRowsThatTheReportHasToo(t *testing.T) {
	summary := generated(t, updateSummary, rivalsRun("1", 50), summaryBegin+summaryEnd)
	if strings.Count(summary, "| 50 / 100 | 0.50× (0.50 to 0.50) | 2.0 / 0.80 |\n") != 6 {
		t.Errorf("got\n%s", summary)
	}
	for _, m := range headlines {
		if m.part != rivalsGo || !slices.Contains(allMatchups, m) {
			t.Errorf("%v is no row of %s", m, rivalsGo)
		}
	}
}

func TestTheSummaryDropsOnlyAnInconclusiveLead(t *testing.T) {
	for _, test := range []struct {
		name         string
		ours         []float64 // against 100 in each round
		inconclusive bool
		dropped      bool
	}{
		{name: "a noisy lead in every round", ours: []float64{110, 200, 400}},
		{name: "a noisy loss in every round", ours: []float64{20, 50, 90}},
		{name: "level within a narrow range", ours: []float64{90, 105, 115}},
		{name: "a lead that one round contradicts", ours: []float64{80, 140, 150}, inconclusive: true, dropped: true},
		{name: "a loss that one round contradicts", ours: []float64{44, 52, 150}, inconclusive: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			all := results{
				{Part: rivalsGo, Load: goAlone.name, Target: membersOnDisk, Runs: test.ours, PairsPerSec: benchmarks.Median(test.ours)},
				{Part: rivalsGo, Load: goAlone.name, Target: threeRedisSynced, Runs: []float64{100, 100, 100}, PairsPerSec: 100},
			}
			const row = "| On disk, one caller | three Redis, synced |"
			summary := generated(t, updateSummary, all, summaryBegin+summaryEnd)
			if strings.Contains(summary, row) == test.dropped || strings.Contains(summary, "inconclusive") != test.inconclusive {
				t.Errorf("the summary is\n%s", summary)
			}
			page := generated(t, writeReport, all, "")
			if !strings.Contains(page, row) || strings.Contains(page, "), inconclusive |") != test.inconclusive {
				t.Errorf("the report is\n%s", page)
			}
		})
	}
}
