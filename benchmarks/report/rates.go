package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// againstRate draws a percentile of each run over the rate that it has reached.
func againstRate(systems []*system, percentile float64) *chart {
	at := func(r *run) point { return point{r.Total.PairsPerSec(), r.Total.Micros(percentile) / 1000} }
	var rates, latencies []float64
	for _, s := range systems {
		for _, r := range s.drawable() {
			rates = append(rates, at(r).x)
			latencies = append(latencies, at(r).y)
		}
	}
	c := newChart(fmt.Sprintf("p%g of a pair, ms", percentile), "pairs per second reached", logAxis(rates), logAxis(latencies))
	for _, s := range systems {
		var curve []point
		for _, r := range s.drawable() {
			// A closed loop hides its queue, so its latency does not continue the curve of the fixed rates.
			shape := "closed"
			if r.rate() > 0 {
				curve = append(curve, at(r))
				shape = "kept"
			}
			if r.Ending != nil && r.Ending.RateMissed {
				shape = "missed"
			}
			tip := fmt.Sprintf("%s, rate %s: %s pairs per second, %s ms", s.Name, r.Asked(), number(at(r).x), number(at(r).y))
			c.addMark(at(r), mark{Class: s.Class(), Shape: shape, Label: strconv.Itoa(s.Number), Tip: tip})
		}
		c.addLine(s.Class(), curve)
	}
	return c
}

// drawable are the runs in which a pair has finished, by their rate.
func (s *system) drawable() []*run {
	runs := slices.DeleteFunc(slices.Clone(s.Runs), func(r *run) bool { return r.Total.PairsPerSec() == 0 })
	slices.SortStableFunc(runs, func(a, b *run) int { return cmp.Compare(a.rate(), b.rate()) })
	return runs
}
