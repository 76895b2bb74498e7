package node

import "ticketing/consensus"

// Condition is what keeps a running member from standing in for one that fails. Of two
// that apply, the higher is reported. The values are sent between members.
type Condition uint8

// The conditions of a member.
const (
	Healthy Condition = iota
	Behind            // it lacks entries that were chosen a while ago
	Learner           // it has no vote, and is no spare
	Stopping
	DiskHung
	StoreLost
)

// Shortages are what a member has run out of. They inform operators, and decide nothing. They are no Condition,
// because they must not hold back a change of the members.
type Shortages struct {
	DiskSpace   bool // its disk has no room for the next log file
	Connections bool // it refuses lock clients at its limit of connections
}

// report is what one member tells the others about the cluster's health. It informs operators,
// holds back a change of the members, and names the successor of a leader that no client reaches.
// The safety of the log does not depend on it.
//
// It travels in the commit index of a ping. From the top, that has the bits 0110, rollCallBit, two bits for the
// Shortages, and redirectingBit. Each of the low seven bytes is for one member: reachesBit, and the condition below it.
type report struct {
	members     [consensus.MaxMembers]memberReport
	redirecting bool      // the sender keeps sending lock clients to the leader
	rollCall    bool      // the sender takes part in a roll call: as the leader that announces it, or as a witness
	shortages   Shortages // of the sender
}

type memberReport struct {
	reaches   bool // the member answers the sender, or is the sender
	condition Condition
}

const (
	reportMark      = 0b0110
	reportMarkShift = 60
	rollCallBit     = 1 << 59
	connectionsBit  = 1 << 58
	diskSpaceBit    = 1 << 57
	redirectingBit  = 1 << 56
	reachesBit      = 0x80
)

// ping returns a ping that carries r.
func (r *report) ping(from consensus.NodeID) consensus.Message {
	m := consensus.Ping(from)
	m.Commit = reportMark << reportMarkShift
	if r.redirecting {
		m.Commit |= redirectingBit
	}
	if r.rollCall {
		m.Commit |= rollCallBit
	}
	if r.shortages.DiskSpace {
		m.Commit |= diskSpaceBit
	}
	if r.shortages.Connections {
		m.Commit |= connectionsBit
	}
	for i, member := range r.members {
		b := consensus.Slot(member.condition)
		if member.reaches {
			b |= reachesBit
		}
		m.Commit |= b << (8 * i)
	}
	return m
}

// reportIn returns the report that m carries, if any.
func reportIn(m *consensus.Message) (r report, ok bool) {
	if !isPingWith(m, reportMark) {
		return r, false
	}
	r.redirecting = m.Commit&redirectingBit != 0
	r.rollCall = m.Commit&rollCallBit != 0
	r.shortages = Shortages{DiskSpace: m.Commit&diskSpaceBit != 0, Connections: m.Commit&connectionsBit != 0}
	for i := range r.members {
		b := byte(m.Commit >> (8 * i))
		r.members[i] = memberReport{reaches: b&reachesBit != 0, condition: Condition(b &^ reachesBit)}
	}
	return r, true
}

func isPingWith(m *consensus.Message, mark consensus.Slot) bool {
	return m.Type == consensus.MsgPreVote && m.Ballot.Round == 0 && m.Commit>>reportMarkShift == mark
}
