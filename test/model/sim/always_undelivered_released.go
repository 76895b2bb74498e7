package sim

import (
	"ticketing/consensus"
)

// alwaysUndeliveredReleased checks that a grant that can't have reached its client is released
// by the first batch after the edge has reported it, if the term lasts. A pinned grant is exempt.
type alwaysUndeliveredReleased struct {
	owed []lostGrant
}

// lostGrant is a grant that no client can have seen.
type lostGrant struct {
	host  *host
	term  consensus.Ballot
	token uint64
}

// lost: a connection ends, and its Output has not been handed to the socket
// layer.
func (a *alwaysUndeliveredReleased) lost(s *session) {
	for unsent := s.conn.Output(); len(unsent) > 0; {
		r, n := s.parse(unsent)
		unpinnedGrant := r.HasReceipt() && !r.Pinned && !s.requestOf(&r).ByID()
		if r.Op == 'A' || r.Op == 'S' || unpinnedGrant {
			a.connGone(s.edge, r.Token)
		}
		unsent = unsent[n:]
	}
}

// connGone: e has a grant for a connection that is gone.
func (a *alwaysUndeliveredReleased) connGone(e *hostEdge, token uint64) {
	e.lostGrants = append(e.lostGrants, lostGrant{e.host, e.term, token})
}

// submitted: a Submission of e has reached the sequencer.
func (a *alwaysUndeliveredReleased) submitted(e *hostEdge) {
	for _, d := range e.up.lostGrants {
		if d.host.leads() && d.term == d.host.term {
			a.owed = append(a.owed, d)
		}
	}
	e.up.lostGrants = nil
}

// ended is called when a term of h or its process ends. The remaining grants are left to
// expire.
func (a *alwaysUndeliveredReleased) ended(h *host) {
	a.settle(func(d *lostGrant) bool { return d.host == h })
}

// wrote: a round of h has made ws.
func (a *alwaysUndeliveredReleased) wrote(h *host, ws []consensus.Write) {
	if len(a.owed) == 0 {
		return
	}
	for i := range ws {
		for j := range ws[i].Entries {
			if e := &ws[i].Entries[j]; e.Kind == consensus.KindCommands && e.Origin == h.term && rulesOf(e) == 0 {
				a.proposed(h, e)
			}
		}
	}
}

func (a *alwaysUndeliveredReleased) proposed(h *host, e *consensus.Entry) {
	commands, err := commandsOf(e.Payload)
	if err != nil {
		checkUndelivered.failf("%v proposed a malformed batch for slot %d: %v", h, e.Slot, err)
	}
	released := map[uint64]bool{}
	for _, c := range commands {
		if c.Op == 'F' {
			released[c.Token] = true
		}
	}
	a.settle(func(d *lostGrant) bool {
		if d.host == h && !released[d.token] {
			f := checkUndelivered.failure("%v could not deliver the grant with %v, but its next batch, slot %d, does not free it", h, token(d.token), e.Slot)
			f.add(h.sim.narrator.grants[d.token])
			panic(f)
		}
		return d.host == h
	})
}

// settle removes the grants that are dealt with.
func (a *alwaysUndeliveredReleased) settle(done func(d *lostGrant) bool) {
	open := a.owed[:0]
	for i := range a.owed {
		if !done(&a.owed[i]) {
			open = append(open, a.owed[i])
		}
	}
	a.owed = open
}
