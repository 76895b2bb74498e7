package sim

import (
	"fmt"
	"sync"
)

// A probe sends two requests of which one fails if they are decided in the right order. It sends a backlog first,
// so that the server has a reason to let the second overtake the first. Each probe repeats until the run ends.

// probeBacklogBytes is the most that a probe sends ahead of its two requests.
const probeBacklogBytes = loadEntryBytes

func (r *loadRun) addProbes() {
	http := r.rand.chance(0.5)
	owner := r.newProbe(r.drawName(), http)
	renewer := owner
	if http { // requests with one token keep their order on the gateway's connection, even under two names
		renewer = r.newProbe(r.drawName(), true)
	}
	stranger := r.newCaller("probe", "stranger", http)
	releaser := r.newProbe(r.drawName(), r.rand.chance(0.3))
	r.starts = append(r.starts,
		func() { r.renewAfterRelease(owner, renewer) },
		func() { r.renewForeignSet(owner, stranger) },
		func() { r.releaseAfterAcquire(releaser) },
	)
	if r.ReleaseOnDisconnect {
		renewer := r.newProbe(r.drawName(), r.rand.chance(0.3))
		r.starts = append(r.starts, func() { r.renewAfterDisconnect(renewer) })
	}
}

func (r *loadRun) newProbe(name string, http bool) *caller {
	c := r.newCaller("probe", name, http)
	c.declareRequests(probeBacklogBytes)
	c.declareRenewals(c.requestBytes(""))
	return c
}

func (c *caller) sendProbeBacklog() { c.sendBacklog(c.run.rand.IntN(probeBacklogBytes)) }

// repeatProbe calls again after a pause.
func (r *loadRun) repeatProbe(again func()) { r.after(r.rand.span(0, 20*r.commitTime()), again) }

// mustNotRenew returns what to do with the answer to a probe's renewal.
func (r *loadRun) mustNotRenew(what string, again func()) func(*loadRequest) {
	return func(q *loadRequest) {
		if q.succeeded() {
			checkRenewalOrder.failf("%v has renewed %s", q.caller, what)
		}
		r.repeatProbe(again)
	}
}

func (r *loadRun) renewAfterRelease(owner, renewer *caller) {
	again := func() { r.renewAfterRelease(owner, renewer) }
	owner.acquire(fmt.Sprint("released-", r.newNumber()), longLease, func(grant *loadRequest) {
		owner.sendProbeBacklog()
		owner.release(grant.keys, grant.token, ignoreAnswer)
		renewer.renew(grant.keys, grant.token, longLease, r.mustNotRenew("a lock after its release", again))
	})
}

// renewForeignSet has a stranger renew a key set, which only the name that has acquired it may do. On the lock port
// the stranger has a new connection, so the server has yet to log who it is.
func (r *loadRun) renewForeignSet(owner, stranger *caller) {
	again := func() { r.renewForeignSet(owner, stranger) }
	first := fmt.Sprint("set-", r.newNumber())
	owner.acquire(first+" "+first+"b", longLease, func(grant *loadRequest) {
		if stranger.conn != r.gateway {
			stranger.conn.reconnect()
		}
		owner.sendProbeBacklog()
		stranger.renew(first, grant.token, longLease, r.mustNotRenew("the key set of another name", again))
	})
}

// renewAfterDisconnect closes the connection to which a lock is bound, and then renews the lock on another.
func (r *loadRun) renewAfterDisconnect(renewer *caller) {
	again := func() { r.renewAfterDisconnect(renewer) }
	owner := r.newCaller("probe", renewer.name, false)
	owner.acquire(fmt.Sprint("bound-", r.newNumber()), longLease, func(grant *loadRequest) {
		owner.sendProbeBacklog()
		owner.conn.hangUp()
		r.after(r.clientDelay(), func() {
			renewer.renew(grant.keys, grant.token, longLease, r.mustNotRenew("a lock after its disconnect", again))
		})
	})
}

// releaseAfterAcquire tries for a key that the client holds itself, and then releases it. A renewal comes first,
// since the release has to stay behind that too, and might follow it past the acquire.
func (r *loadRun) releaseAfterAcquire(c *caller) {
	key := fmt.Sprint("own-", r.newNumber())
	c.acquire(key, longLease, func(grant *loadRequest) {
		c.sendProbeBacklog()
		c.renew(key, grant.token, longLease, ignoreAnswer)
		c.acquire(key, longLease, func(q *loadRequest) {
			if repeated := q.try > 0; q.succeeded() && !repeated { // a retry comes after the first release
				checkRequestOrder.failf("%v has acquired a key that it released only afterwards", c)
			}
			r.repeatProbe(func() { r.releaseAfterAcquire(c) })
		})
		c.release(key, grant.token, ignoreAnswer)
	})
}

// addNewcomer adds a client that acquires a lock, and returns the fault that starts it. The leader crashes at the moment of
// the grant, so the next leader may not have applied it yet. The client's first requests to that leader are a backlog that
// fits into no window, and then a renewal. It has a name of its own, so nothing keeps the renewal from passing the backlog.
func (r *loadRun) addNewcomer() (start func()) {
	const backlogBytes = inFlightBytesMax + 4*loadEntryBytes
	c := r.newCaller("client", "newcomer", false)
	c.declareRequests(backlogBytes)
	c.declareRenewals(c.requestBytes("new"))
	r.extraNames++
	r.near = nil // it must not stop, since the crash leaves only the two followers

	renewBehindBacklog := func(grant *loadRequest) {
		c.sendBacklog(backlogBytes)
		c.renew(grant.keys, grant.token, longLease, func(q *loadRequest) {
			if retried := q.try > 0; c.flow.openBytes == 0 && !retried {
				checkLightWait.failf("a new leader has let the renewal of %v wait for all its other requests", c)
			}
		})
	}
	granted := func(grant *loadRequest) {
		r.crashLeader()
		c.conn.reconnected = []func(){sync.OnceFunc(func() { renewBehindBacklog(grant) })}
	}
	return func() {
		r.setSpeed(true, true) // so that the next leader lags, and takes a while to catch up
		c.acquire("new", longLease, granted)
	}
}
