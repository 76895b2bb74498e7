package jepsen

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Plan is what will be done to a cluster and its clients in a run. A run starts
// when the cluster serves and the clients are at work.
type Plan struct {
	Seed   uint64
	Length time.Duration
	Nodes  int
	Settle time.Duration // between the last fault of a round and its calm phase
	Rounds []Round
}

// Round is a part of a run that can be judged by itself: faults, time to settle,
// and a calm phase. It begins where the round before it ends, the first at 0.
type Round struct {
	Faults []Fault // by From; all are undone some time before Calm
	// From Calm to End no fault is active, and the cluster has recovered.
	Calm, End time.Duration
}

// Limits are what the servers and clients of a run are known to keep to.
type Limits struct {
	// Election is the servers' election time-out.
	Election time.Duration
	// Lease is the lease that a paused node or client must outlast.
	Lease time.Duration
	// Drift is how far the rate of a clock may be off, as a fraction.
	Drift float64
	// Jump is how far a clock may jump ahead, at most; 0: it never does. A
	// server promises nothing about leases when its monotonic clock jumps.
	Jump time.Duration
}

// String prints the plan for people, a line for each fault, times in seconds.
func (p Plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "plan for seed %d: %v, %d nodes\n", p.Seed, p.Length, p.Nodes)
	for i, r := range p.Rounds {
		fmt.Fprintf(&b, "round %d, calm from %.3f to %.3f\n", i+1, r.Calm.Seconds(), r.End.Seconds())
		for _, f := range r.Faults {
			fmt.Fprintf(&b, "%10.3f %8.3f  %v\n", f.From.Seconds(), f.Until.Seconds(), f)
		}
	}
	return b.String()
}

// Has reports whether the plan has a fault of that kind.
func (p Plan) Has(k Kind) bool { return slices.ContainsFunc(p.firstOfEachKind(), k.is) }

// hasNewChange reports whether the later rounds have a change of the members that the earlier ones lack.
func hasNewChange(earlier, later []Round) bool {
	has := func(rounds []Round, c Change) bool {
		return slices.ContainsFunc(rounds, func(r Round) bool {
			return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Change == c })
		})
	}
	return slices.ContainsFunc(changes, func(c Change) bool { return has(later, c) && !has(earlier, c) })
}

// firstOfEachKind returns one fault for each kind in the plan.
func (p Plan) firstOfEachKind() (faults []Fault) {
	for _, r := range p.Rounds {
		for _, f := range r.Faults {
			if !slices.ContainsFunc(faults, f.Kind.is) {
				faults = append(faults, f)
			}
		}
	}
	return faults
}
