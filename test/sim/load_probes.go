package sim

import "fmt"

// addProbes adds clients that send renewals which must fail. Each renewal is sent after a backlog of other requests,
// so that it would succeed if the server let it overtake the command that makes it fail.
func (r *loadRun) addProbes() {
	http := r.rand.chance(0.5)
	owner := r.newCaller("probe", r.drawName(), http)
	renewer := owner
	if http { // requests with one token keep their order on the gateway's connection, even under two names
		renewer = r.newCaller("probe", r.drawName(), true)
	}
	stranger := r.newCaller("probe", "stranger", http)
	r.starts = append(r.starts, func() { r.renewAfterRelease(owner, renewer) }, func() { r.renewForeignSet(owner, stranger) })
	if r.ReleaseOnDisconnect {
		renewer := r.newCaller("probe", r.drawName(), r.rand.chance(0.3))
		r.starts = append(r.starts, func() { r.renewAfterDisconnect(renewer) })
	}
}

// sendBacklog sends up to an entry of releases that have no effect.
func (c *caller) sendBacklog() {
	key := c.run.drawPrefix()
	for range c.run.rand.IntN(loadEntryBytes / c.requestBytes(key)) {
		c.release(key, 1<<50+c.run.numbers, func(*loadRequest) {})
	}
}

// mustFail returns what to do with the answer to a probe's renewal. The probe then starts again after a pause.
func (r *loadRun) mustFail(what string, again func()) func(*loadRequest) {
	return func(q *loadRequest) {
		if q.ok {
			checkRenewals.failf("%v has renewed %s", q.caller, what)
		}
		r.after(r.rand.span(0, promisedCommits*r.commitTime()), again)
	}
}

func (r *loadRun) renewAfterRelease(owner, renewer *caller) {
	owner.acquire(fmt.Sprint("released-", r.numbers), longLease, func(q *loadRequest) {
		owner.sendBacklog()
		owner.release(q.keys, q.token, func(*loadRequest) {})
		renewer.renew(q.keys, q.token, longLease, r.mustFail("a lock after its release", func() { r.renewAfterRelease(owner, renewer) }))
	})
}

// renewForeignSet has a stranger renew a key set, which only the name that has acquired it may do. On the lock port
// the stranger has a new connection, so the server has yet to log who it is.
func (r *loadRun) renewForeignSet(owner, stranger *caller) {
	first := fmt.Sprint("set-", r.numbers)
	owner.acquire(first+" "+first+"b", longLease, func(q *loadRequest) {
		if stranger.conn != r.gateway {
			stranger.conn.reconnect()
		}
		owner.sendBacklog()
		stranger.renew(first, q.token, longLease, r.mustFail("the key set of another name", func() { r.renewForeignSet(owner, stranger) }))
	})
}

// renewAfterDisconnect closes the connection to which a lock is bound, and then renews the lock on another.
func (r *loadRun) renewAfterDisconnect(renewer *caller) {
	owner := r.newCaller("probe", renewer.name, false)
	owner.acquire(fmt.Sprint("bound-", r.numbers), longLease, func(q *loadRequest) {
		owner.sendBacklog()
		owner.conn.hangUp()
		r.after(r.clientDelay(), func() {
			renewer.renew(q.keys, q.token, longLease, r.mustFail("a lock after its disconnect", func() { r.renewAfterDisconnect(renewer) }))
		})
	})
}
