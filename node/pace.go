package node

import (
	"slices"

	"ticketing/consensus"
)

// Pace is what a member measures about itself to tell how fast it would be as the leader. It informs
// operators, and decides nothing. The zero value is unknown.
type Pace struct {
	// QuorumRoundTrip is how long a quorum takes to answer it at best. Queues and pauses only ever add
	// to a round trip, so the shortest recent one tells the distance, whatever the load.
	QuorumRoundTrip consensus.MonotonicTime
	// CPUWait is from Config.CPUWait.
	CPUWait consensus.MonotonicTime
}

// A report has no bits to spare, so a Pace travels in a ping of its own. From the top, its commit index
// has the bits 0101 and the two figures in microseconds.
const (
	paceMark    = 0b0101
	paceBits    = reportMarkShift / 2
	paceMax     = 1<<paceBits - 1
	microsecond = second / 1_000_000
)

// ping returns a ping that carries p.
func (p Pace) ping(from consensus.NodeID) consensus.Message {
	pack := func(t consensus.MonotonicTime) consensus.Slot {
		return consensus.Slot(min((t+microsecond-1)/microsecond, paceMax))
	}
	m := consensus.Ping(from)
	m.Commit = paceMark<<reportMarkShift | pack(p.QuorumRoundTrip)<<paceBits | pack(p.CPUWait)
	return m
}

// paceIn returns the Pace that m carries, if any.
func paceIn(m *consensus.Message) (p Pace, ok bool) {
	if !isPingWith(m, paceMark) {
		return p, false
	}
	unpack := func(bits consensus.Slot) consensus.MonotonicTime {
		return consensus.MonotonicTime(bits&paceMax) * microsecond
	}
	return Pace{QuorumRoundTrip: unpack(m.Commit >> paceBits), CPUWait: unpack(m.Commit)}, true
}

// paceExchange times the pings to one other member, and has the Pace that comes from it. Unlike
// heartbeats, pings also pass between followers.
type paceExchange struct {
	answered, arrived bool // in this round: a ping's answer, and the member's Pace

	pingedAt   consensus.MonotonicTime // the last ping
	timedFrom  consensus.MonotonicTime // the ping that is being timed; 0: none is
	roundTrips [roundTripsKept]consensus.MonotonicTime
	oldest     int // index in roundTrips

	received Pace
	expires  consensus.MonotonicTime // when received stops counting
}

func (x *paceExchange) receive(m *consensus.Message) {
	x.answered = x.answered || m.Type == consensus.MsgPreVoteAnswer && m.Ballot.Round == 0
	if p, ok := paceIn(m); ok {
		x.received, x.arrived = p, true
	}
}

// tick ends a round, and reports whether to send this node's Pace. That is when the timed ping has been answered,
// and not together with it: two late answers of a process that has died would make its successor look like a copy.
func (x *paceExchange) tick(now, interval consensus.MonotonicTime, pinged bool) (send bool) {
	if x.arrived {
		x.expires = now + paceIntervals*interval
	}
	if x.answered && x.timedFrom != 0 {
		x.roundTrips[x.oldest], x.oldest = max(now-x.timedFrom, 1), (x.oldest+1)%roundTripsKept
		x.timedFrom, send = 0, !pinged
	}
	x.answered, x.arrived = false, false
	// An answer does not say to which ping it belongs, so the earlier ones must have had time for theirs.
	if pinged && now >= x.pingedAt+interval/2 {
		x.timedFrom = now
	}
	if pinged || send {
		x.pingedAt = now
	}
	return send
}

// ownPace is unknown until this node has timed roundTripsKept pings to each voter that is up.
func (n *Node) ownPace() Pace {
	var roundTrips []consensus.MonotonicTime
	for i := range n.others {
		if listed, _ := n.list.Member(n.others[i].id); listed.Voter && n.others[i].watchdog.up {
			roundTrips = append(roundTrips, slices.Min(n.others[i].watchdog.pace.roundTrips[:]))
		}
	}
	slices.Sort(roundTrips)
	needed := n.core.Quorum(n.list) - 1 // beside itself
	if needed == 0 || len(roundTrips) < needed || roundTrips[0] == 0 || n.cfg.CPUWait == nil {
		return Pace{}
	}
	if wait := n.cfg.CPUWait(); wait != 0 {
		return Pace{QuorumRoundTrip: roundTrips[needed-1], CPUWait: wait}
	}
	return Pace{}
}

// Pace returns that of a member, which may be this node.
func (n *Node) Pace(id consensus.NodeID) Pace {
	if id == n.cfg.Consensus.Node {
		return n.ownPace()
	}
	if m := n.member(id); m != nil && m.watchdog.up && n.now < m.watchdog.pace.expires {
		return m.watchdog.pace.received
	}
	return Pace{}
}
