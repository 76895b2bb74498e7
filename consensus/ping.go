package consensus

// A ping is a pre-vote for round 0. A member answers it, never grants it, and changes nothing because of it.

// Ping returns the message by which member from asks another for a sign of life.
func Ping(from NodeID) Message {
	return Message{Type: MsgPreVote, Ballot: Ballot{Node: from}}
}

// stepPing handles a ping or its answer, and reports whether m was one. Learners
// answer too. A process that is rejected as stale does not, so that it counts as down.
func (c *Core) stepPing(from NodeID, m *Message) bool {
	if m.Ballot.Round != 0 {
		return false
	}
	switch {
	case m.Type == MsgPreVoteAnswer:
		c.pingAnswered(from)
	case m.Type == MsgPreVote && c.RejectedAsStale() == 0:
		c.send(from, Message{Type: MsgPreVoteAnswer, Ballot: m.Ballot})
	}
	return m.Type == MsgPreVote || m.Type == MsgPreVoteAnswer
}

// IsAnswer reports whether m is only ever sent in reply to another message, and
// so shows that both directions between two members work.
func (m *Message) IsAnswer() bool {
	switch m.Type {
	case MsgPreVoteAnswer, MsgPromise, MsgAccepted, MsgHeartbeatResponse, MsgNack, MsgChunk:
		return true
	}
	return false
}

// Size is roughly how many bytes m takes on the wire.
func (m *Message) Size() uint64 {
	size := uint64(len(m.Data))
	for i := range m.Entries {
		size += cost(&m.Entries[i])
	}
	return size
}
