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
	Rounds []Round
}

// Round is a part of a run that can be judged by itself: faults, time to settle,
// and a calm phase. It begins where the round before it ends, the first at 0.
type Round struct {
	Faults []Fault // by From; all are undone some time before Calm
	// From Calm to End nothing is disturbed, and all that was has settled.
	Calm, End time.Duration
}

// Limits are what the servers and clients of a run are known to keep to.
type Limits struct {
	// Election is the servers' election time-out.
	Election time.Duration
	// Lease is one that a node or client which stands still is to outlast.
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

// sure are the kinds of which at least one fault will be there for certain: none
// that may be left out since another holds the node of the leader.
func (p Plan) sure() []Kind {
	var kinds []Kind
	for _, r := range p.Rounds {
		for i, f := range r.Faults {
			others := append(slices.Clone(r.Faults[:i]), r.Faults[i+1:]...)
			if !slices.Contains(kinds, f.Kind) && !slices.ContainsFunc(others, f.mayMeet) {
				kinds = append(kinds, f.Kind)
			}
		}
	}
	return kinds
}

// mayMeet reports whether f and other may turn out to be about the same node at the
// same time, as one of them is about who leads then.
func (f Fault) mayMeet(other Fault) bool {
	return f.Kind.takesNode() && other.Kind.takesNode() && (f.AtLeader || other.AtLeader) && !f.apart(other)
}
