package loop

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync"

	"golang.org/x/time/rate"

	"ticketing/consensus"
)

// How a client gets into a full server
//
// A server that has Config.MaxConns connections rejects a newcomer before the challenge, unless it might
// be entitled to another's place (victims.go). Then it becomes a guest in the lobby, where it authenticates
// as usual. Its place is found in three steps, and no goroutine waits for another:
//
//  1. A round of the sequencer claims a victim, because only the table knows of bound locks.
//  2. The victim's loop closes it, unless it has sent a request since. Otherwise step 1 is repeated.
//  3. The guest's loop opens it, and reads the requests that have arrived meanwhile.
//
// A guest that gets no place is closed without a frame. Released clients take an error that they do not
// know for a fault of the protocol and give up, and come back at once after those that they do know.
// So its challenge says that the server is full, and a keep-alive that it has got in. A client that
// waits for that can tell its caller why it failed, and that no request has had any effect.
//
// A connection beyond its name's quota is opened all the same, since it may have come to renew a lock. It
// is surplus: the sequencer answers its new acquires as busy, and it is closed after an idle surplusStay.
// It becomes an ordinary connection when its name has room, or when it turns out to hold a lock.

// admit opens a connection whose client has authenticated, or begins to look for a place for it.
func (f *frontend) admit(c *conn) {
	if c.guest == nil || f.reserve() == "" {
		f.openClient(c)
		return
	}
	if f.drain.begun() || !f.gate.owners.mayEvict(&c.seat) {
		f.refuse(c)
		return
	}
	c.phase = phaseQueued // its deadline stays
	f.findPlace(c)
}

// findPlace is step 1 for c, which is a connection of f. Any goroutine.
func (f *frontend) findPlace(c *conn) {
	f.driver.calls.addSlice(func() {
		if v, ok := f.gate.owners.claim(&c.seat, f.driver.sequencer.HasBoundLock); ok {
			v.frontend.call(func() { v.frontend.evict(v, &c.seat) })
		} else {
			f.call(func() { f.endWait(c, f.reserve() == "") })
		}
	})
	f.driver.request()
}

// evict is step 2. The newcomer inherits the victim's count in gate.conns, so nobody can slip in between.
func (f *frontend) evict(v victim, newcomer *seat) {
	c, other := v.conn, newcomer.frontend
	if f.claimHolds(c) {
		if e, ok := f.gate.owners.replace(newcomer, v); ok {
			f.admissions.evicted(&e, c.link.remote(), newcomer.host)
			c.replaced = true
			c.link.close()
			other.call(func() { other.endWait(newcomer.conn, true) })
			return
		}
		v.idle.Store(v.was)
	}
	other.findPlace(newcomer.conn)
}

// claimHolds reports whether a connection that was claimed is still open and idle.
func (f *frontend) claimHolds(c *conn) bool {
	if c.phase == phaseClosed || c.seat.idle.Load() != claimed {
		return false
	}
	if c.link.buffered() > 0 || c.edge != nil && !c.edge.Idle() { // it is owed an answer that the edge gave by itself
		c.markBusy()
		return false
	}
	return true
}

// endWait is step 3. counted says that a place in gate.conns has been taken for c.
func (f *frontend) endWait(c *conn, counted bool) {
	switch {
	case c.phase != phaseQueued:
		if counted {
			f.gate.conns.release()
		}
	case !counted:
		f.refuse(c)
	default:
		if f.openClient(c); c.phase != phaseClosed {
			f.read(c)
		}
	}
}

// refuse closes a guest that has authenticated.
func (f *frontend) refuse(c *conn) {
	f.admissions.refusedName(f.gate.owners.nameOf(&c.seat), c.link.remote())
	c.link.close()
}

// openClient opens a connection that has authenticated, and is counted in gate.conns.
func (f *frontend) openClient(c *conn) {
	welcome := c.protocol.welcome
	if c.guest != nil {
		if welcome == nil {
			welcome = c.protocol.keepAlive
		}
		f.gate.lobby.leave(c.guest)
		c.guest = nil
		f.metrics.connsTotal.Inc()
	}
	account, surplus := f.gate.owners.add(&c.seat)
	if !f.write(c, welcome) {
		return
	}
	f.openConn(c, c.handshake.codec(), c.client)
	c.seat.id, c.surplus, c.edge.Surplus = c.edge.ID(), surplus, surplus
	f.markIdle(c, f.clock())
	if !surplus {
		return
	}
	f.enter(c, phaseOpen, surplusStay)
	f.admissions.overQuota(&account, c.link.remote())
	if v, ok := f.gate.owners.claimSurplus(&c.seat); ok {
		v.frontend.call(func() {
			if v.frontend.claimHolds(v.conn) {
				v.conn.link.close()
			}
		})
	}
}

// markBusy keeps c from being evicted until it has been sent all its answers.
func (c *conn) markBusy() {
	c.busy = true
	c.seat.idle.Store(notIdle)
}

// markIdle lets c be evicted. It must have no request in flight and no answer unsent.
func (f *frontend) markIdle(c *conn, now consensus.MonotonicTime) {
	if c.surplus && !c.edge.Surplus {
		f.promote(c)
	}
	c.busy, c.lastAnswer = false, now
	c.seat.idle.Store(idleSince(now, c.edge.MayHoldLock()))
}

// promote makes a surplus connection an ordinary one if its name has room now, or the edge has seen
// that it holds a lock.
func (f *frontend) promote(c *conn) {
	if f.gate.owners.promote(&c.seat, !c.edge.Surplus) {
		c.surplus, c.edge.Surplus = false, false
	}
}

// reviewSurplus is called at the deadline of a surplus connection.
func (f *frontend) reviewSurplus(c *conn) {
	switch f.promote(c); {
	case !c.surplus:
		f.keepAlive(c)
	case c.busy || c.link.buffered() > 0 || !c.edge.Idle():
		if f.keepAlive(c); c.phase != phaseClosed {
			f.enter(c, phaseOpen, surplusStay)
		}
	case f.now < after(c.lastAnswer, surplusStay):
		f.deadlines.set(c, after(c.lastAnswer, surplusStay))
	default:
		c.link.close()
	}
}

// admissionLog says who is evicted and who is refused. Each message has a rate limit for each name, so
// that one team's leak does not hide what happens to another. Any goroutine may use it.
type admissionLog struct {
	log     *slog.Logger
	metrics *loopMetrics
	owners  *owners
	limits  sync.Map // of *rate.Sometimes, by message and name
}

const (
	logEvicted   = "--max-conns is reached: closed an idle connection to make room for another client"
	logRefused   = "--max-conns is reached: refused a connection"
	logOverQuota = "max_connections is reached: further connections of this name cannot acquire locks, and are closed when idle"
)

func (a *admissionLog) sometimes(message, name string, f func()) {
	limit, _ := a.limits.LoadOrStore([2]string{message, name}, &rate.Sometimes{Interval: admissionLogInterval})
	limit.(*rate.Sometimes).Do(f)
}

func shownName(name string) string { return cmp.Or(name, "(none)") }

func (a *admissionLog) evicted(e *eviction, client, forHost string) {
	if e.surplus {
		return // it has been reported for its quota or its secret
	}
	a.metrics.set.GetOrCreateCounter(fmt.Sprintf("ticketd_connections_evicted_total{name=%q}", e.Name)).Inc()
	a.sometimes(logEvicted, e.Name, func() {
		a.log.Warn(logEvicted, "name", shownName(e.Name), "client", client, "revoked", e.Revoked,
			"name_connections", e.nameConns, "host_connections", e.hostConns, "for_name", shownName(e.by), "for_host", forHost)
	})
}

// refusedName reports a client that has authenticated.
func (a *admissionLog) refusedName(name, client string) {
	a.metrics.set.GetOrCreateCounter(fmt.Sprintf("ticketd_connections_refused_total{name=%q}", name)).Inc()
	a.refused(shownName(name), client)
}

// refusedStranger reports a client that was rejected before its challenge.
func (a *admissionLog) refusedStranger(client string) { a.refused("(unknown)", client) }

func (a *admissionLog) refused(name, client string) {
	a.sometimes(logRefused, name, func() {
		largest, host, nameConns, hostConns := a.owners.largest()
		a.log.Warn(logRefused, "name", name, "client", client, "largest_name", shownName(largest), "name_connections", nameConns,
			"largest_host", host, "host_connections", hostConns)
	})
}

func (a *admissionLog) overQuota(account *Account, client string) {
	a.sometimes(logOverQuota, account.Name, func() {
		a.log.Warn(logOverQuota, "name", account.Name, "client", client, "max_connections", account.MaxConns)
	})
}
