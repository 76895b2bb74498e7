package logsim

import (
	"fmt"

	"ticketing/consensus"
)

// checkRound panics if what one member shows after a round breaks a rule that needs no knowledge
// of the others. The round's writes must not be on their way to the disk yet.
func (m *Member) checkRound() {
	state := m.Core.State()
	if state.Role == consensus.RoleCandidate && state.Leader != 0 || m.Core.Probe().Leads() != (state.Leader == m.Node) {
		panic(fmt.Sprintf("member %d is a %v and names member %d as the leader", m.ID, state.Role, state.Leader))
	}
	for i, w := range m.Out.Writes {
		if w.Membership != nil {
			m.checkMemory(newestMembership(m.Disk.State.Membership, m.Disk.Waiting, m.Out.Writes[:i]), w.Membership)
		}
	}
}

func newestMembership(stored []byte, writes ...[]consensus.Write) []byte {
	for _, list := range writes {
		for _, w := range list {
			if w.Membership != nil {
				stored = w.Membership
			}
		}
	}
	return stored
}

// checkMemory panics if what the member remembers of a store goes back while the store stays the
// same. It could then no longer tell that store from an old copy.
func (m *Member) checkMemory(older, newer []byte) {
	if older == nil {
		return
	}
	before, after := mustDecode(older), mustDecode(newer)
	for i, was := range before.LastSeen {
		is := after.LastSeen[i]
		wentBack := is.Incarnation < was.Incarnation || is.Promised.Less(was.Promised) || is.Last < was.Last
		if n := consensus.NodeID(i + 1); wentBack && before.SeenStore(n) == after.SeenStore(n) {
			panic(fmt.Sprintf("member %d remembered %+v of member %d's store, and now %+v", m.ID, was, i+1, is))
		}
	}
}

func mustDecode(stored []byte) consensus.MembershipRecord {
	record, err := consensus.DecodeMembership(stored)
	if err != nil {
		panic(err)
	}
	return record
}
