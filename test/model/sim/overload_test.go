package sim

import (
	"slices"
	"testing"

	"ticketing/test/kit/need"
)

// The busiest clients meet the smallest windows that are drawn. If those held only one command for each
// slow round, the clients would wait longer than the checks allow, through no fault of the leader.
func TestAnOverloadedLeaderWithSlowRoundsAnswersInTime(t *testing.T) {
	need.Slow(t)
	slowest := feature{"slowest rounds", 1, func(_ rng, p *Params) {
		p.Members = 5
		p.RoundDelay = roundDelayMax
		p.Client.Tasks = 6
	}}
	busiest := []feature{slowest}
	for _, f := range features {
		if slices.Contains([]string{"overload", "inspects", "routine renewals", "pools and holder IDs"}, f.name) {
			f.share = 1
			busiest = append(busiest, f)
		}
	}
	opt := Options{features: busiest}
	var seeds []uint64
	for i := range uint64(100) {
		seeds = append(seeds, *firstSeed+i)
	}
	window := func(seed uint64) int { return paramsOf(seed, &opt).Overload.WindowBytes }
	slices.SortStableFunc(seeds, func(a, b uint64) int { return window(a) - window(b) })
	for _, seed := range seeds[:need.Size(3, 30)] {
		if r := Run(seed, opt); r.Failed() {
			t.Errorf("seed %d, with a window of %d bytes: %v", seed, window(seed), r.Failure)
		}
	}
}
