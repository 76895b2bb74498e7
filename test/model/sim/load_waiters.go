package sim

// hotKeyWaitersMax is the most clients that want a hot key.
const hotKeyWaitersMax = 30

// hotKey is a key that several clients wait for. Each releases it as soon as it has it, and then waits again.
type hotKey struct {
	run     *loadRun
	key     string
	waiters []*hotWaiter
	grants  int // how often the key has been granted
}

type hotWaiter struct {
	*caller
	acquire *loadRequest // nil while it does not wait
	// queuedAt is when the client learnt that the server has made its acquire a waiter, or 0.
	queuedAt Time
}

func (r *loadRun) addHotKey() {
	k := &hotKey{run: r, key: r.drawPrefix()}
	for range r.rand.between(2, hotKeyWaitersMax) {
		w := &hotWaiter{caller: r.newCaller("waiter", r.drawName(), r.rand.chance(0.1))}
		w.declareRequests(2 * w.requestBytes(k.key))
		k.waiters = append(k.waiters, w)
		r.starts = append(r.starts, func() { k.wait(w) })
	}
	r.trace.line(r.now, "--", "start", "%d waiters for one key", len(k.waiters))
}

func (k *hotKey) wait(w *hotWaiter) {
	w.beginWait(w.waitFor(k.key, func(q *loadRequest) { k.granted(w, q) }))
}

// beginWait is called when acquire has been sent. It finds out when that is queued.
func (w *hotWaiter) beginWait(acquire *loadRequest) {
	w.acquire = acquire
	w.queuedAt = 0
	w.afterEarlierRequests(func() {
		if w.acquire == acquire {
			w.queuedAt = w.run.now
		}
	})
}

func (k *hotKey) granted(w *hotWaiter, grant *loadRequest) {
	if !grant.succeeded() {
		checkWaiters.failf("%v gets %c, although it waits without a limit and its name has room for waiters", w.caller, grant.answer)
	}
	w.acquire = nil
	k.grants++
	retried := grant.try > 0 // it may have inherited the position of an earlier try
	if earlier := k.waiterSince(grant.sent); earlier != nil && !retried {
		checkWaiters.failf("%v gets the key before %v, which was waiting before it asked", w.caller, earlier.caller)
	}
	grants := k.grants
	w.release(k.key, grant.token, func(release *loadRequest) {
		k.run.after(k.run.commitTime(), func() { k.checkHandOff(release, grants) })
		k.wait(w)
	})
}

// checkHandOff is called a while after a release has been answered. grants is the value of k.grants before the release.
func (k *hotKey) checkHandOff(release *loadRequest, grants int) {
	handedOff := k.grants > grants
	if handedOff || k.run.interrupted { // after an interruption, the grant may have gone to a closed connection
		return
	}
	if w := k.waiterSince(release.sent); w != nil {
		checkWaiters.failf("%v still waits, although %v has released the key", w.caller, release.caller)
	}
}

// waiterSince returns a client that is known to have been waiting since before t, or nil.
func (k *hotKey) waiterSince(t Time) *hotWaiter {
	for _, w := range k.waiters {
		if w.waitsSince(t) {
			return w
		}
	}
	return nil
}

// waitsSince reports whether w is known to have been waiting since before t. A waiter may lose its position
// when its connection breaks, so it counts only while it has its first one.
func (w *hotWaiter) waitsSince(t Time) bool {
	queuedBefore := w.acquire != nil && w.queuedAt != 0 && w.queuedAt < t
	return queuedBefore && w.acquire.try == 0 && w.conn.reachesLeader()
}
