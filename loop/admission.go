package loop

import (
	"fmt"

	"ticketing/consensus"
	"ticketing/loop/internal/admission"
)

// How a client gets into a full server
//
// Package admission has the rules, and this file carries them out. A newcomer is pending while it authenticates.
// Then it looks for a slot in three steps, and no goroutine waits for another:
//
//  1. findSlot chooses a victim in a round of the sequencer, because only the table knows whether
//     --release-on-disconnect has bound a lock to a connection.
//  2. handOverSlot runs on the victim's loop, and closes the victim. If the victim is no longer idle, step 1 is repeated.
//  3. endSearch runs on the newcomer's loop. It opens the connection, in a slot or in the reserve, or refuses it.
//
// A client that is refused after the challenge gets no error frame. The third-party clients would give up after an error that
// they do not know, and dial again at once after one that they know. So the server just closes the connection. The challenge
// tells our clients that the server is full, so they expect that. They send no request until a keep-alive admits them.
//
// A client asks for the reserve by sending a keep-alive behind its digest. The third-party clients do not, and normally stay out:
// in the reserve, their calls would fail with different errors than at a refusal. A newcomer that cannot evict anybody gets
// a rejection in place of the challenge. If it answers the rejection with a keep-alive, it gets the challenge after all.

// markBusy keeps c from being evicted until it has been sent all its answers.
func (c *conn) markBusy()    { c.entry.IdleAt.Store(admission.InUse) }
func (c *conn) isBusy() bool { return c.entry.IdleAt.Load() == admission.InUse }

// markIdle lets c be evicted once its leases have ended. It must have no request in flight and no answer unsent.
func (f *frontend) markIdle(c *conn, now consensus.MonotonicTime) {
	c.entry.IdleAt.Store(uint64(max(now, c.edge.LeaseEnd())))
	f.checkQuota(c)
	if c.inReserve() && f.hasLease(c) {
		f.findSlot(c)
	}
}

// checkIdleAt returns entry.IdleAt. It first marks c as busy if an answer to c is unsent. That can happen without
// a call of markBusy, because the edge answers some requests without the sequencer, such as denied ones.
func (c *conn) checkIdleAt() consensus.MonotonicTime {
	if c.edge != nil && (c.link.buffered() > 0 || !c.edge.Idle()) {
		c.markBusy()
	}
	return consensus.MonotonicTime(c.entry.IdleAt.Load())
}

func (f *frontend) hasLease(c *conn) bool { return c.edge != nil && c.edge.LeaseEnd() > f.clock() }

// admit opens the connection of a client that has authenticated, or begins to look for a slot for it.
func (f *frontend) admit(c *conn) {
	c.hasSlot = c.hasSlot || f.takeSlot()
	switch {
	case c.hasSlot:
		f.openClient(c)
	case f.drain.begun():
		f.refuse(c)
	default:
		c.phase = phaseQueued // the deadline of the handshake still applies
		f.findSlot(c)
	}
}

// findSlot is step 1, for a connection that is pending or in the reserve.
func (f *frontend) findSlot(c *conn) {
	if c.searching || c.phase > phaseOpen { // a connection that is ending needs no slot
		return
	}
	c.searching, c.entry.HasLease = true, f.hasLease(c)
	hasBoundLock := func(v *admission.Conn) bool { return f.driver.sequencer.HasBoundLock(connOf(v).id) }
	isPending := c.phase == phaseQueued
	f.driver.calls.addSlice(func() {
		v, inReserve := f.gate.registry.Place(&c.entry, f.clock(), hasBoundLock)
		if v.Conn != nil {
			connOf(v.Conn).frontend.call(func() { f.handOverSlot(v) })
			return
		}
		mayStay := inReserve && (isPending || hasBoundLock(&c.entry))
		f.call(func() { f.endSearch(c, f.takeSlot(), mayStay) })
	})
	f.driver.request()
}

func connOf(entry *admission.Conn) *conn { return entry.Context.(*conn) }

// handOverSlot is step 2. It runs on the victim's loop, although f is the newcomer's frontend.
func (f *frontend) handOverSlot(v admission.Victim) {
	newcomer, evicted := connOf(v.For), f.gate.evict(v)
	f.call(func() {
		newcomer.searching = false
		if evicted {
			f.endSearch(newcomer, true, false)
		} else {
			f.findSlot(newcomer)
		}
	})
}

// evict runs on the victim's loop. It closes the victim, or reports false if that may stay after all. If there is a newcomer,
// the slot passes to it without being released in gate.conns, so that no other client can take it.
func (g *gate) evict(v admission.Victim) bool {
	victim := connOf(v.Conn)
	victim.checkIdleAt()
	if !g.registry.Evict(v) {
		return false
	}
	if !v.Unwanted { // an unwanted one has been logged already, for its quota or its secret
		const message = "--max-conns is reached: closed an idle connection to make room for another client"
		g.metrics.set.GetOrCreateCounter(fmt.Sprintf("ticketd_connections_evicted_total{name=%q}", v.Account.Name)).Inc()
		g.warn(message, v.Account.Name, victim.link.remote(), func() []any {
			return []any{"revoked", v.Account.Revoked, "name_connections", v.NameConns, "host_connections", v.HostConns,
				"for_name", shownName(connOf(v.For).account.Name), "for_host", hostOf(connOf(v.For).client.Address)}
		})
	}
	victim.hasSlot = v.For == nil
	victim.link.close()
	return true
}

// endSearch is step 3. hasSlot says that a slot has been taken for c. Without a slot, c is refused if it is pending or
// idle, unless mayStay is set: c has just been let into the reserve, or a lock is bound to it there.
func (f *frontend) endSearch(c *conn, hasSlot, mayStay bool) {
	c.searching, c.hasSlot = false, hasSlot
	switch isPending := c.phase == phaseQueued; {
	case c.phase == phaseClosed && hasSlot:
		f.gate.conns.release()
	case c.phase == phaseClosed:
	case isPending && (hasSlot || mayStay):
		f.openClient(c)
		if c.phase == phaseOpen {
			f.read(c) // the requests that have arrived meanwhile
		}
	case hasSlot:
		f.occupySlot(c)
	case !mayStay && (isPending || c.checkIdleAt() <= f.clock()):
		f.refuse(c)
	}
}

// refuse closes a connection that has authenticated and gets no slot, and counts that for its name.
func (f *frontend) refuse(c *conn) {
	f.metrics.set.GetOrCreateCounter(fmt.Sprintf("ticketd_connections_refused_total{name=%q}", c.account.Name)).Inc()
	f.gate.logRefused(c.account.Name, c.link.remote())
	if c.phase == phaseOpen || f.write(c, c.protocol.noSlot) {
		c.link.close()
	}
}

// openClient opens a connection that has authenticated, and has a slot or is in the reserve.
func (f *frontend) openClient(c *conn) {
	if c.pending != nil {
		f.gate.pending.remove(c.pending)
		c.pending = nil
		f.metrics.connsTotal.Inc()
		f.write(c, c.protocol.keepAlive) // a client of wire 2 waits for this, because it gets no welcome
	}
	if !f.write(c, c.protocol.welcome) {
		return
	}
	f.openConn(c, c.handshake.codec(), c.client)
	c.id = c.edge.ID()
	f.markIdle(c, f.clock())
	if c.hasSlot {
		f.occupySlot(c)
	} else {
		f.enter(c, phaseOpen, trialTime)
	}
	f.closeIfRevoked(c) // the secret may have been removed while c waited for its slot
}

// occupySlot counts c for its name and host, now that it has a slot.
func (f *frontend) occupySlot(c *conn) {
	if c.phase != phaseOpen || !f.gate.registry.Add(&c.entry, f.hasLease(c)) {
		return
	}
	c.overQuota, c.edge.Surplus = true, true // the sequencer answers its new acquires as busy
	f.enter(c, phaseOpen, trialTime)
	const message = "max_connections is reached: further connections of this name cannot acquire locks, and are closed when idle"
	f.gate.warn(message, c.account.Name, c.link.remote(), func() []any { return []any{"max_connections", c.account.MaxConns} })
	if v := f.gate.registry.Excess(&c.entry, f.clock()); v.Conn != nil {
		connOf(v.Conn).frontend.call(func() { f.gate.evict(v) })
	}
}

// checkQuota admits a connection that was beyond its quota, if its name has room now or if it has turned out to hold a lock.
// The edge reports a held lock by clearing Surplus at a grant or a renewal.
func (f *frontend) checkQuota(c *conn) {
	if c.overQuota {
		c.overQuota = f.gate.registry.Add(&c.entry, !c.edge.Surplus)
		c.edge.Surplus = c.overQuota
	}
}

// inReserve is only meaningful for an open connection.
func (c *conn) inReserve() bool { return !c.hasSlot && !c.protocol.gateway }

// review is called at the deadline of an open connection, and sends a keep-alive if one is due. It also checks the connections
// that are open only because they may have come to renew a lock. If c is in the reserve, it looks for a slot again.
// If c is beyond its name's quota, it is closed once it has been idle for trialTime. If its secret has been removed,
// it is closed once no lock is bound to it.
func (f *frontend) review(c *conn) {
	f.checkQuota(c)
	f.keepAlive(c)
	f.closeIfRevoked(c)
	f.closeIfFollowerGone(c)
	f.closeRevokedTunnel(c) // its handshake may have begun before a reload
	switch {
	case c.phase == phaseClosed:
	case c.inReserve():
		f.enter(c, phaseOpen, trialTime)
		f.findSlot(c)
	case c.overQuota:
		if end := after(min(c.checkIdleAt(), f.now), trialTime); f.now < end {
			f.deadlines.set(c, end)
		} else {
			c.link.close()
		}
	}
}
