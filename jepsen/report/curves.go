package report

import (
	"slices"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// curves are time series, with a value for each Step from 0 on.
type curves struct {
	Step float64 `json:"step"` // seconds
	// P50, P99 and Max are latencies of requests without a wait, by send time, in
	// microseconds; -1 where there was none.
	P50 []int64 `json:"p50"`
	P99 []int64 `json:"p99"`
	Max []int64 `json:"max"`
	// Grants and Unknowns are counted by when the client had the answer, or gave
	// it up.
	Grants   []int `json:"grants"`
	Unknowns []int `json:"unknowns"`
}

func curvesOf(ops []record.Op, end int64) curves {
	step := pointStep(end)
	n := end/step + 1
	c := curves{Step: seconds(step), Grants: make([]int, n), Unknowns: make([]int, n)}
	latencies := make([][]int64, n)
	for i := range ops {
		o := &ops[i]
		if o.Kind == history.Gone {
			continue
		}
		answered := clamp(o.Return, end) / step
		switch {
		case o.Outcome == history.Granted:
			c.Grants[answered]++
		case o.Outcome == history.Unknown:
			c.Unknowns[answered]++
		}
		if o.Outcome != history.Unknown && o.Outcome != history.Moved && o.WaitTime() == 0 {
			asked := clamp(o.Call, end) / step
			latencies[asked] = append(latencies[asked], (o.Return-o.Call)/1e3)
		}
	}
	for _, l := range latencies {
		slices.Sort(l)
		c.P50 = append(c.P50, quantile(l, 50))
		c.P99 = append(c.P99, quantile(l, 99))
		c.Max = append(c.Max, quantile(l, 100))
	}
	return c
}

// pointStep is the shortest step, in nanoseconds, that gives few enough points.
func pointStep(end int64) int64 {
	for _, step := range pointSteps {
		if end/int64(step) < pointsMost {
			return int64(step)
		}
	}
	return max(end/pointsMost, int64(time.Minute))
}

// quantile returns a percentile, or -1 if there are no values.
func quantile(sorted []int64, percent int) int64 {
	if len(sorted) == 0 {
		return -1
	}
	return sorted[(len(sorted)*percent+99)/100-1]
}
