package loop

import (
	"ticketing/consensus"
	"ticketing/loop/internal/admission"
)

// How a client gets into a full server
//
// Package admission has the rules, and this file carries them out. A newcomer is pending while it authenticates.
// Then it looks for a slot in three steps, and no goroutine waits for another:
//
//  1. findSlot chooses a victim in a round of the sequencer, because only the table knows of bound locks.
//  2. evict runs on the victim's loop, and closes the victim. If that is no longer idle, step 1 is repeated.
//  3. endSearch runs on the newcomer's loop. It opens the connection, in a slot or in the reserve, or refuses it.
//
// No error frame fits a refusal after the challenge: released clients give up after an error that they do not know,
// and dial again at once after one that they know. So the server just closes the connection. To let newer clients
// understand that, the challenge says that the server is full. They then send no request until a keep-alive admits them.
//
// A client must ask for the reserve, by sending a keep-alive behind its digest. That keeps out released clients, whose
// calls would fail with other errors in the reserve than at a refusal. A newcomer that cannot evict anybody gets a
// rejection in place of the challenge. If it answers the rejection with a keep-alive, the challenge follows after all.
//
// Two kinds of open connections are on trial, since they may have come to renew a lock: those in the reserve, and
// those beyond their name's quota. Each is reviewed every trialTime, and is closed if it is idle.

// markBusy keeps c from being evicted until it has been sent all its answers.
func (c *conn) markBusy() {
	c.busy = true
	c.entry.IdleAt.Store(admission.InUse)
}

// markIdle lets c be evicted once its leases have ended. It must have no request in flight and no answer unsent.
func (f *frontend) markIdle(c *conn, now consensus.MonotonicTime) {
	c.busy = false
	c.entry.IdleAt.Store(uint64(max(now, c.edge.LeaseEnd())))
	if c.overQuota {
		f.checkQuota(c)
	} else if c.inReserve() && f.hasLease(c) {
		f.findSlot(c)
	}
}

// checkIdleAt returns entry.IdleAt. It first marks c as busy if an answer to c is unsent. That can be so without
// markBusy, because the edge answers some requests without the sequencer, such as denied ones.
func (c *conn) checkIdleAt() consensus.MonotonicTime {
	if c.edge != nil && (c.link.buffered() > 0 || !c.edge.Idle()) {
		c.markBusy()
	}
	return consensus.MonotonicTime(c.entry.IdleAt.Load())
}

func (f *frontend) hasLease(c *conn) bool { return c.edge != nil && c.edge.LeaseEnd() > f.clock() }

// admit opens a connection whose client has authenticated, or begins to look for a slot for it.
func (f *frontend) admit(c *conn) {
	c.hasSlot = c.hasSlot || f.takeSlot() == ""
	switch {
	case c.hasSlot:
		f.openClient(c)
		f.occupySlot(c)
	case f.drain.begun():
		f.refuse(c)
	default:
		c.phase = phaseQueued // its deadline stays
		f.findSlot(c)
	}
}

// findSlot is step 1, for a connection that is pending or in the reserve.
func (f *frontend) findSlot(c *conn) {
	if c.searching || c.phase > phaseOpen { // one that is ending needs no slot, or has one already
		return
	}
	c.searching = true
	n := admission.Newcomer{Conn: &c.entry, AsksForReserve: c.asksForReserve, HasLease: f.hasLease(c)}
	hasBoundLock := func(v *admission.Conn) bool { return f.driver.sequencer.HasBoundLock(connOf(v).id) }
	isPending := c.phase == phaseQueued
	f.driver.calls.addSlice(func() {
		v, inReserve := f.gate.registry.Place(n, f.clock(), hasBoundLock)
		if v.Conn != nil {
			connOf(v.Conn).frontend.call(func() { f.evict(v, n) })
			return
		}
		mayStay := inReserve && (isPending || hasBoundLock(n.Conn))
		f.call(func() { f.endSearch(c, f.takeSlot() == "", mayStay) })
	})
	f.driver.request()
}

func connOf(entry *admission.Conn) *conn { return entry.Context.(*conn) }

// evict is step 2. It runs on the victim's loop, and f is the newcomer's frontend. The victim's slot passes to the
// newcomer without being released in gate.conns, so that no other client can take it.
func (f *frontend) evict(v admission.Victim, n admission.Newcomer) {
	victim, newcomer := connOf(v.Conn), connOf(n.Conn)
	victim.checkIdleAt()
	if !f.gate.registry.Evict(v, n) {
		f.call(func() {
			newcomer.searching = false
			f.findSlot(newcomer)
		})
		return
	}
	f.admissions.evicted(v, newcomer)
	victim.hasSlot = false
	victim.link.close()
	f.call(func() { f.endSearch(newcomer, true, false) })
}

// endSearch is step 3. hasSlot says that a slot has been taken for c. Without a slot, c is refused if it is pending or
// idle, unless mayStay is set: c has just been let into the reserve, or a lock is bound to it there.
func (f *frontend) endSearch(c *conn, hasSlot, mayStay bool) {
	if c.phase == phaseClosed {
		if hasSlot {
			f.gate.conns.release()
		}
		return
	}
	c.searching, c.hasSlot = false, hasSlot
	wasQueued := c.phase == phaseQueued
	if wasQueued && (hasSlot || mayStay) {
		f.openClient(c)
	} else if !hasSlot && !mayStay && (wasQueued || c.checkIdleAt() <= f.clock()) {
		f.refuse(c)
	}
	f.occupySlot(c)
	if c.phase == phaseOpen && wasQueued {
		f.read(c) // the requests that have arrived meanwhile
	}
}

// refuse closes a connection that has authenticated and gets no slot.
func (f *frontend) refuse(c *conn) {
	f.admissions.refusedName(c)
	c.link.close()
}

// openClient opens a connection that has authenticated, and has a slot or is in the reserve.
func (f *frontend) openClient(c *conn) {
	welcome := c.protocol.welcome
	if c.pending != nil {
		if welcome == nil {
			welcome = c.protocol.keepAlive
		}
		f.gate.pending.remove(c.pending)
		c.pending = nil
		f.metrics.connsTotal.Inc()
	}
	if !f.write(c, welcome) {
		return
	}
	f.openConn(c, c.handshake.codec(), c.client)
	c.id = c.edge.ID()
	f.markIdle(c, f.clock())
	if !c.hasSlot {
		f.enter(c, phaseOpen, trialTime)
	}
}

// occupySlot counts c for its name and host, if it is open and has a slot.
func (f *frontend) occupySlot(c *conn) {
	if c.phase != phaseOpen || !c.hasSlot || !f.gate.registry.Add(&c.entry, f.hasLease(c)) {
		return
	}
	c.overQuota, c.edge.Surplus = true, true // the sequencer answers its new acquires as busy
	f.enter(c, phaseOpen, trialTime)
	f.admissions.overQuota(c)
	if v := f.gate.registry.Excess(&c.entry, f.clock()); v.Conn != nil {
		victim := connOf(v.Conn)
		victim.frontend.call(func() {
			victim.checkIdleAt()
			if f.gate.registry.Evict(v, admission.Newcomer{}) {
				victim.link.close()
			}
		})
	}
}

// checkQuota ends the trial of a connection beyond its quota if its name has room now, or if it holds a lock. The edge
// shows the latter by clearing Surplus at a grant or a renewal.
func (f *frontend) checkQuota(c *conn) {
	c.overQuota = f.gate.registry.Add(&c.entry, !c.edge.Surplus)
	c.edge.Surplus = c.overQuota
}

// inReserve is only meaningful for an open connection.
func (c *conn) inReserve() bool { return !c.hasSlot && !c.protocol.gateway }

func (c *conn) onTrial() bool { return c.overQuota || c.inReserve() }

// review is called at the deadline of an open connection that is on trial. One in the reserve looks for a slot
// again. One beyond its quota is closed once it has been idle for trialTime.
func (f *frontend) review(c *conn) {
	if c.overQuota {
		f.checkQuota(c)
	}
	f.keepAlive(c)
	switch end := after(min(c.checkIdleAt(), f.now), trialTime); {
	case c.phase == phaseClosed || !c.onTrial():
	case !c.hasSlot:
		f.enter(c, phaseOpen, trialTime)
		f.findSlot(c)
	case f.now < end:
		f.deadlines.set(c, end)
	default:
		c.link.close()
	}
}
