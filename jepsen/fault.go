package jepsen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Fault is something that is done to nodes, network or clients, and undone.
// Which fields count besides From, Until and Kind depends on the kind.
type Fault struct {
	From, Until time.Duration // since the run's start, whole milliseconds
	Kind        Kind
	// Nodes are those that are hit, numbered from 1, rising. Empty: all of them,
	// or none, or who leads.
	Nodes []int
	// AtLeader: it hits the latest leader. If both this fault and another stop that
	// node's process or disk, the later one waits.
	AtLeader bool
	Shape    Shape         // of a partition; of links that are slow or reset, those that it would cut
	Delay    time.Duration // of all that slow links deliver
	Stall    time.Duration // of the disks, before the power goes; of several not that of the leader
	Rate     float64       // of a clock, 1 being right
	Jump     time.Duration // of a clock at From: forward; of the wall clock: to either side
	// Client is the index among the clients at work, from 0. From equal to Until:
	// its connection is reset. Else nothing is read or sent on it meanwhile.
	Client int
	Seed   uint64 // chooses a follower, the byte to corrupt, and the details of a change
	Late   int    // so many of a killed majority stay down until the others grant without them
	Paused bool   // the node that is away during a revert is paused, and not down

	LossPercent int // of the packets in each direction

	Change       Change       // of the members
	Interruption Interruption // of each step of that change
}

func (f Fault) length() time.Duration { return f.Until - f.From }

// Shape is which links a partition cuts.
type Shape string

// In those that begin with the leader, and in Minority and Majority, the leader is
// found when the fault begins. Where others go with it, they are the next by number.
const (
	LeaderAlone     Shape = "leader-alone"       // the leader and the others don't hear each other
	Minority        Shape = "minority"           // the leader keeps less than half of the nodes, itself included
	Majority        Shape = "majority"           // the leader keeps just more than half
	Bridge          Shape = "bridge"             // one node hears all; the others are halves that don't hear each other
	OneWayIn        Shape = "one-way-in"         // a node hears nobody and is heard
	OneWayOut       Shape = "one-way-out"        // a node is heard by nobody and hears all
	LeaderOneWayIn  Shape = "leader-one-way-in"  // the leader hears nobody and is heard
	LeaderOneWayOut Shape = "leader-one-way-out" // the leader is heard by nobody and hears all
	OneLink         Shape = "one-link"           // a node is not heard by the next one
	LeaderOneLink   Shape = "leader-one-link"    // the leader is not heard by the next node
	AllLinks        Shape = "all-links"          // nobody hears anybody
)

// shapes are all, by what draws them.
var shapes = []Shape{LeaderAlone, Minority, Majority, Bridge, OneWayIn, OneWayOut, LeaderOneWayIn, LeaderOneWayOut,
	OneLink, LeaderOneLink, AllLinks}

func (s Shape) atLeader() bool {
	return s != Bridge && s != OneWayIn && s != OneWayOut && s != OneLink && s != AllLinks
}

// Cuts returns the links that a link fault affects, as pairs of sender and receiver.
// leader is used only if the fault names no node.
func (f Fault) Cuts(leader, size int) [][2]int {
	if len(f.Nodes) > 0 {
		leader = f.Nodes[0]
	}
	if leader < 1 || leader > size {
		panic(fmt.Sprintf("BUG: a partition around node %d of %d: %+v", leader, size, f))
	}
	ring := make([]int, size) // from leader on
	for i := range ring {
		ring[i] = (leader-1+i)%size + 1
	}
	less := (size - 1) / 2
	switch f.Shape {
	case LeaderAlone:
		return bothWays(ring[:1], ring[1:])
	case Minority:
		return bothWays(ring[:less], ring[less:])
	case Majority:
		return bothWays(ring[:size-less], ring[size-less:])
	case OneLink, LeaderOneLink:
		return oneWay(ring[:1], ring[1:2])
	case AllLinks:
		return allLinks(ring)
	case Bridge:
		return bothWays(ring[1:1+less], ring[1+less:])
	case OneWayIn, LeaderOneWayIn:
		return oneWay(ring[1:], ring[:1])
	case OneWayOut, LeaderOneWayOut:
		return oneWay(ring[:1], ring[1:])
	}
	panic(fmt.Sprintf("BUG: a partition without a shape: %+v", f))
}

func allLinks(nodes []int) [][2]int {
	return slices.DeleteFunc(oneWay(nodes, nodes), func(link [2]int) bool { return link[0] == link[1] })
}

func bothWays(a, b []int) [][2]int { return append(oneWay(a, b), oneWay(b, a)...) }

func oneWay(from, to []int) [][2]int {
	var links [][2]int
	for _, f := range from {
		for _, t := range to {
			links = append(links, [2]int{f, t})
		}
	}
	return links
}

// String describes the fault and its target, without the time.
func (f Fault) String() string {
	switch f.Kind {
	case KindPartition, KindResetLinks, KindSilentHop:
		return fmt.Sprintf("%s %s", f.Kind, f.where())
	case KindSlowLinks:
		return fmt.Sprintf("%s %s, delayed by %v", f.Kind, f.where(), f.Delay)
	case KindLostPackets:
		return fmt.Sprintf("%s %s, %d %%", f.Kind, f.where(), f.LossPercent)
	case KindClock:
		return fmt.Sprintf("clock of %s at rate %.6f, %v ahead", f.whom(), f.Rate, f.Jump)
	case KindWallClock:
		return fmt.Sprintf("wall-clock stepped by %v", f.Jump)
	case KindPower:
		if f.Stall > 0 {
			return fmt.Sprintf("power %s, after a disk stall of %v", f.whom(), f.Stall)
		}
	case KindClient:
		if f.From == f.Until {
			return fmt.Sprintf("client %d has its connection reset", f.Client)
		}
		return fmt.Sprintf("client %d stops reading and sending", f.Client)
	case KindKillMajority:
		if f.Late > 0 {
			return fmt.Sprintf("%s %s, of which %d stay down until the others grant", f.Kind, f.whom(), f.Late)
		}
	case KindCorrupt:
		return "corrupt a follower's store"
	case KindMembers:
		return fmt.Sprintf("members: %s%s", f.Change, sayIf(f.Interruption != Uninterrupted, ", interrupted by %s", f.Interruption))
	case KindRevertAllButOne:
		return fmt.Sprintf("%s, which is %s", f.Kind, cmp.Or(sayIf(f.Paused, "paused"), "down"))
	case KindKillAll, KindClientPause, KindUpgrade, KindScript, KindWipeAll, KindRestoreAll, KindRevertAll:
		return string(f.Kind)
	}
	return fmt.Sprintf("%s %s", f.Kind, f.whom())
}

// where says which links.
func (f Fault) where() string {
	if len(f.Nodes) == 0 {
		return string(f.Shape)
	}
	return fmt.Sprintf("%s, %s", f.Shape, f.whom())
}

func (f Fault) whom() string {
	switch {
	case f.AtLeader:
		return "the leader"
	case len(f.Nodes) == 0:
		return "all nodes"
	case len(f.Nodes) == 1:
		return fmt.Sprintf("node %d", f.Nodes[0])
	}
	return "nodes " + strings.Join(strings.Fields(strings.Trim(fmt.Sprint(f.Nodes), "[]")), " and ")
}

// clash reports whether a and b can't be in one round as they are: two that stop
// the same process or disk, or undo what the other does, at the same time; or a
// wipe and anything that keeps the other nodes from replacing the store.
// Nor can a server notice what it has forgotten if its wall clock is wrong.
func clash(a, b Fault) bool {
	if a.Kind.Forgets() && b.Kind == KindWallClock || b.Kind.Forgets() && a.Kind == KindWallClock {
		return true
	}
	if a.Kind.needsAll() && !b.Kind.besideWipe() || b.Kind.needsAll() && !a.Kind.besideWipe() {
		return true
	}
	return !a.apart(b) && conflict(a, b)
}

// conflict reports whether a and b must not be active at the same time. A script runs
// alone, so that what is seen meanwhile is its effect.
func conflict(a, b Fault) bool {
	if a.Kind == KindScript || b.Kind == KindScript || a.Kind.needsAll() && b.Kind.needsAll() {
		return true
	}
	if a.Kind.takesNode() && b.Kind.takesNode() {
		return sameNode(a, b)
	}
	if a.Kind != b.Kind {
		return false
	}
	switch a.Kind {
	case KindClock:
		return sameNode(a, b)
	case KindClient:
		return a.Client == b.Client
	}
	return true
}

// apart reports whether one fault ends long enough before the other begins.
func (f Fault) apart(other Fault) bool {
	return f.Until+apart <= other.From || other.Until+apart <= f.From
}

// sameNode reports whether two faults hit the same node, as far as that is known
// before the run.
func sameNode(a, b Fault) bool {
	return a.everywhere() || b.everywhere() || a.AtLeader && b.AtLeader ||
		slices.ContainsFunc(a.Nodes, func(n int) bool { return slices.Contains(b.Nodes, n) })
}

func (f Fault) everywhere() bool { return len(f.Nodes) == 0 && !f.AtLeader }
