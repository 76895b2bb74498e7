package main

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"ticketing/benchmarks"
	"ticketing/test/require"
)

func TestTheSummaryShowsEveryRowThatIsLost(t *testing.T) {
	summary := generated(t, updateSummary, rivalsRun("1", 50), summaryBegin+summaryEnd)
	const lost = " 50 / 100 = **0.50×** |"
	if strings.Count(summary, "|"+lost+lost+"\n") != 4 || strings.Count(summary, "|  |"+lost+"\n") != len(headlines)-4 {
		t.Errorf("got\n%s", summary)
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
		p := equalPairing{pairing: pairing{
			record{Runs: ours, PairsPerSec: benchmarks.Median(ours)},
			record{Runs: []float64{100, 100, 100, 100, 100}, PairsPerSec: 100},
		}}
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
	cell := regexp.MustCompile(`(([\d,]+) / ([\d,]+)) = \*\*([\d.]+)×(, level)?`)
	cells := cell.FindAllStringSubmatch(section, -1)
	if want := len(headlines) + 4; len(cells) != want {
		t.Errorf("the README has %d ratios with their rates, want %d", len(cells), want)
	}
	for _, m := range cells {
		ratio := number(m[4])
		if quotient := number(m[2]) / number(m[3]); math.Abs(quotient-ratio) > 0.00501 {
			t.Errorf("%s: the quotient is %.3f", m[0], quotient)
		}
		if level := ratio >= 0.9 && ratio <= 1.1; level != (m[5] != "") {
			t.Errorf("%s: level is %v", m[0], level)
		}
		if !strings.Contains(details, "| "+m[1]+" | "+m[4]+"×") {
			t.Errorf("%s is not in RESULTS.md", m[0])
		}
	}
	if bare := regexp.MustCompile(`[\d.]+ ?(×|times)`).FindAllString(cell.ReplaceAllString(section, ""), -1); bare != nil {
		t.Errorf("the README has ratios without their rates: %q", bare)
	}
}
