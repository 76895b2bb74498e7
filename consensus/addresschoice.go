package consensus

// addressChoice says at which of its two addresses to dial a member that a pending list moves.
//
// That list may have failed, and the member stays where it was. Or it is chosen, and the member has
// moved. Without a leader there is no way to tell, and the member may be needed for a quorum, so
// both addresses are tried in turn. The choice stays once there is a leader that sends entries, since
// those settle the matter.
type addressChoice struct {
	inDoubt votes // those to whom a pending list gives another address
	// timeouts counts the election timeouts that have passed in doubt: those after which the election
	// timer ran out, and those in which a leader in doubt sent nothing but heartbeats.
	timeouts int
	switchAt MonotonicTime // when to try the leader's other address; 0: it is not suspected
}

// pick returns withPending, but with the addresses in chosen while it is their turn.
func (a *addressChoice) pick(chosen, withPending directory) directory {
	a.inDoubt = 0
	for i, m := range chosen {
		if m.Node == 0 || m.Peer == withPending[i].Peer {
			continue
		}
		a.inDoubt.add(m.Node)
		if a.timeouts/electionsPerAddress%2 == 1 {
			withPending[i] = m
		}
	}
	if a.inDoubt == 0 {
		a.timeouts = 0
	}
	return withPending
}

// timedOut is called when the election timer has run out. It reports whether to pick again.
//
// An election that this member sits out tries no address, and does not count. The member could
// otherwise sit out whenever it is the turn of the right one.
func (a *addressChoice) timedOut(sitsOut bool) bool {
	a.switchAt = 0
	if a.inDoubt == 0 || sitsOut {
		return false
	}
	a.timeouts++
	return true
}

// trustLeader is called when there is no reason to suspect the address at which the leader is dialled.
func (a *addressChoice) trustLeader() { a.switchAt = 0 }

// doubtLeadersAddress is called for each heartbeat. Heartbeats come over the leader's own connection,
// and prevent elections even while the answers go to the wrong address. That leader then sends
// nothing else, so the pending list would stay for as long as it leads.
func (c *Core) doubtLeadersAddress() {
	switch a := &c.contacts.addresses; {
	case !a.inDoubt.has(c.leader) || c.download.active():
		a.trustLeader()
	case a.switchAt == 0:
		a.switchAt = c.now + electionsPerAddress*c.cfg.ElectionTimeout
	case c.now >= a.switchAt:
		a.switchAt = 0
		a.timeouts += electionsPerAddress
		c.reviewLists()
	}
}
