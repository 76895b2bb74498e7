package sim

import "ticketing/consensus"

// alwaysCalm checks that a cluster which nothing disturbs keeps its leader, and sends clients
// there. The simulator has no noise, so every election needs a cause.
//
// Each of these causes excuses the five seconds that follow it. Stopping a follower excuses nothing.
//   - The leader or its majority is stopped or killed.
//   - A member needs a higher ballot, because its store is new or it has promised more.
//   - A network that keeps no order lets a vote overtake a hello.
//   - The operator asks for a change, or the leader promotes a learner.
//
// The check ignores the redirects and campaigns of a process whose store is not a member, and those
// in the five seconds after its start or admission.
type alwaysCalm struct {
	excusedUntil Time
	newSince     map[*host]Time // set by started and by admitted
}

// excuse allows elections from now until the cluster has settled. Whatever takes the leader
// or its majority away after the faults have ended must call it.
func (a *alwaysCalm) excuse(sim *Simulation) { a.excusedUntil = sim.now + settling }

func (a *alwaysCalm) applies(sim *Simulation) bool {
	return !sim.forked && sim.now >= max(a.excusedUntil, Time(sim.checks.calmFrom()))
}

func (a *alwaysCalm) started(h *host) { a.newSince[h] = h.sim.now }

// admitted is called when a founder's new store replaces its old one without a list. The members
// have refused its process until now, however long that has been running.
func (a *alwaysCalm) admitted(sim *Simulation, store consensus.StoreID) {
	if h := sim.hostOf(store); h != nil {
		a.newSince[h] = sim.now
	}
}

// isNew reports whether the process of h may not have heard of the leader yet.
func (a *alwaysCalm) isNew(h *host) bool { return h.sim.now < a.newSince[h]+settling }

// leaves is called when the process of h ends or is asked to. The loss of a follower
// excuses nothing, as long as a majority is left.
func (a *alwaysCalm) leaves(h *host) {
	l := h.sim.list()
	left := majority(l, func(m consensus.Member) bool {
		other := h.sim.hostOf(m.Store)
		return other != h && h.sim.sound(m) && other.node != nil && other.voter && !other.shutdown.requested
	})
	if h.leads() || h.sim.leader() == nil || !left {
		a.excuse(h.sim)
	}
}

// flushed checks the role of h after a round, before h.term follows it.
func (a *alwaysCalm) flushed(h *host, st *consensus.State) {
	termEnds := h.leads() && (st.Role != consensus.RoleLeader || st.Ballot != h.term)
	switch {
	case termEnds && h.node.ChangeState().Phase != consensus.ChangeNone:
		a.excuse(h.sim) // even just before the calm, since the term's answers may come after it has begun
	case !a.applies(h.sim), !h.isMember():
	case termEnds && mustRaiseBallot(h):
		a.excuse(h.sim)
	case termEnds:
		checkCalm.failf("%v ceased to lead under ballot %v, although nothing disturbed the cluster", h, ballot(h.term))
	case st.Role == consensus.RoleCandidate && !a.isNew(h):
		checkCalm.failf("%v stood for election, although nothing disturbed the cluster", h)
	}
}

// mustRaiseBallot reports whether some member cannot vote under the leader's ballot: it has
// come back with a higher promise, or has a new store, which votes only under a later ballot.
func mustRaiseBallot(leader *host) (must bool) {
	leader.others(func(h *host) {
		if h.node != nil && (!h.voter && h.sim.list().Slot == 0 || leader.term.Less(h.copy.promised)) {
			must = true
		}
	})
	return must
}

// redirected checks an M or an E that says that the node does not lead.
func (a *alwaysCalm) redirected(s *session, r *reply) {
	h, leader := s.host, s.host.sim.leader()
	switch {
	case !a.applies(h.sim), h.node == nil, h.shutdown.requested, a.isNew(h), !h.isMember():
	case leader == nil:
		checkCalm.failf("%v sent c%d away with %v, and no node leads, although nothing disturbed the cluster", h, s.client.id, *r)
	case h == leader:
		checkCalm.failf("the leader %v sent c%d away with %v, although nothing disturbed the cluster", h, s.client.id, *r)
	case !s.redirectsTo(r, leader):
		checkCalm.failf("%v sent c%d %v instead of a redirect to the leader %v, although nothing disturbed the cluster", h, s.client.id, *r, leader)
	}
}
