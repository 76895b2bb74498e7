package main

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ticketing/benchmarks"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestTheSummaryShowsEveryRowThatIsLost(t *testing.T) {
	need.Slow(t)
	for ours, cell := range map[float64]string{50: " 100 (0.50×, **we lose**) |", 90: " 100 (0.90×, level) |", 200: " 100 (2.00×) |"} {
		summary := generated(t, updateSummary, rivalsRun("1", ours), summaryBegin+summaryEnd)
		if strings.Count(summary, cell) != len(questions)*len(headlineRivals) {
			t.Errorf("got\n%s", summary)
		}
	}
}

func TestTheSummaryGivesTheLatencyOfEachSidesFastestDepth(t *testing.T) {
	need.Slow(t)
	all := rivalsRun("1", 50)
	for target, fastest := range map[string]load{membersWithTLS: pipelines[0], "etcd": pipelines[3]} {
		all = append(all, record{machine: all[0].machine, Part: headline, Load: mostInFlight, Target: target, PairsPerSec: 200, Runs: []float64{200},
			P50: float64(10 * fastest.pipeline), Command: "ticketbench " + strings.Join(fastest.args(), " ") + " --tls"})
	}
	got := generated(t, updateSummary, all, summaryBegin+summaryEnd)
	for _, want := range []string{"5.1 ms on ticketing, with 8,192 in flight", "0.16 ms on three etcd (with 256)"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func TestAnIncompleteRunDoesNotChangeTheHeadline(t *testing.T) {
	need.Slow(t)
	incomplete := slices.DeleteFunc(rivalsRun("2", 200), func(r record) bool { return r.Load == mostInFlight })
	if got := append(rivalsRun("1", 50), incomplete...).answers(); len(got) != len(questions) || got[1].Ours.Time != "1" {
		t.Errorf("got %+v", got)
	}
}

func TestTheHeadlineLeavesOutARowThatWasNeverMeasured(t *testing.T) {
	need.Slow(t)
	lacksGoroutines := func(r record) bool { return r.Load == mostGoroutines }
	got := slices.DeleteFunc(append(rivalsRun("1", 50), rivalsRun("2", 200)...), lacksGoroutines).answers()
	if len(got) != len(questions)-1 || got[1].Title != "Many clients" || got[1].Ours.Time != "2" {
		t.Errorf("got %+v", got)
	}
}

func TestTheMethodGivesTheRatioAgainstRedisWithoutTLS(t *testing.T) {
	need.Slow(t)
	all := rivalsRun("1", 400)
	for i := range all {
		if all[i].Target == threeRedisWithoutTLS {
			all[i].PairsPerSec, all[i].Runs = 160, []float64{160}
		}
	}
	got := generated(t, updateMethod, all, summaryBegin+summaryEnd)
	for _, want := range []string{"100 pairs a second with TLS, and 160 without", "reach 400.", "is 2.50×** instead of 4.00×."} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func TestTheVerdictOnARatio(t *testing.T) {
	for want, ours := range map[string][]float64{ // against 100 in each round
		"1.10×, level":        {110, 110, 110, 110, 110},
		"0.90×, level":        {50, 80, 90, 130, 200},
		"1.11×":               {20, 105, 111, 120, 130},
		"0.89×":               {80, 85, 89, 95, 300},
		"1.40×, inconclusive": {80, 90, 140, 150, 160},
		"0.52×, inconclusive": {40, 44, 52, 150, 160},
	} {
		p := pairing{
			record{Runs: ours, PairsPerSec: benchmarks.Median(ours)},
			record{Runs: []float64{100, 100, 100, 100, 100}, PairsPerSec: 100},
		}
		if got := p.Verdict(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// This reads the README as a reader with a calculator would, and so also covers what is not generated.
func TestEachRatioInTheREADMECanBeCheckedFromItsRates(t *testing.T) {
	_, section, _ := strings.Cut(contents(t, "../../README.md"), "\n## Performance\n")
	section, _, _ = strings.Cut(section, "\n## ")
	details := contents(t, "../RESULTS.md")
	number := func(text string) float64 {
		n, err := strconv.ParseFloat(strings.ReplaceAll(text, ",", ""), 64)
		require.NoError(t, err)
		return n
	}
	cell := regexp.MustCompile(`([\d,]+) \(([\d.]+)×(, level)?`)
	if got, want := len(cell.FindAllString(section, -1)), len(recorded(t).answers())*len(headlineRivals); got != want || got == 0 {
		t.Errorf("the README has %d ratios with their rates, want %d", got, want)
	}
	for line := range strings.Lines(section) {
		for _, m := range cell.FindAllStringSubmatch(line, -1) {
			ours, ratio := strings.Split(line, " | ")[1], number(m[2])
			if quotient := number(ours) / number(m[1]); math.Abs(quotient-ratio) > 0.00501 {
				t.Errorf("%s: the quotient is %.3f", m[0], quotient)
			}
			if level := ratio >= 0.9 && ratio <= 1.1; level != (m[3] != "") {
				t.Errorf("%s: level is %v", m[0], level)
			}
			if !strings.Contains(details, "| "+ours+" / "+m[1]+" | "+m[2]+"×") {
				t.Errorf("%s is not in RESULTS.md", m[0])
			}
		}
	}
	if bare := regexp.MustCompile(`[\d.]+ ?(×|times)`).FindAllString(cell.ReplaceAllString(section, ""), -1); bare != nil {
		t.Errorf("the README has ratios without their rates: %q", bare)
	}
}
