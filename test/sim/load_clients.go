package sim

import (
	"fmt"
	"strings"
)

// longLease outlasts every run with load.
const longLease = 10_000 * second

// floodDepth is how many valid renewals a flood has in flight. It has as many again with tokens that hold nothing.
const floodDepth = 1000

// drawClients makes the clients of a run with load. None has sent anything when it returns.
func (r *loadRun) drawClients() {
	for range r.rand.between(1, 3) {
		r.addHolder()
	}
	for range r.rand.IntN(3) {
		r.addJob()
	}
	if r.rand.chance(0.3) {
		r.addRenewalFlood()
	}
	r.addLightClient()
	r.addProbes()
}

// drawPrefix returns a beginning for keys that no other client has. Most are long, so that fewer requests make up the load.
func (r *loadRun) drawPrefix() string {
	r.numbers++
	return fmt.Sprintf("%d/%s/", r.numbers, strings.Repeat("x", oneOf(r.rand, []int{20, 100, 100, 100})))
}

// holder is a service that keeps its locks as our clients do: it sends one renewal at a time for each, a third of a
// lease after it sent the last, and renews all at once after a break.
type holder struct {
	*caller
	prefix string
	count  int
	lease  Time
	locks  []*renewedLock
}

type renewedLock struct {
	key      string
	token    uint64
	since    Time // when the last request that has succeeded was sent
	renewing bool
}

func (r *loadRun) addHolder() {
	h := &holder{caller: r.newCaller("holder", r.drawName(), r.rand.chance(0.25)), prefix: r.drawPrefix()}
	size := h.requestBytes(h.key(0))
	fullCommit := loadEntryBytes * r.commitTime() / r.timePerEntry() // the bytes that the cluster can decide in one commit time
	h.count = max(1, int(oneOf(r.rand, []float64{0, 0.2, 1, 3})*float64(fullCommit))/size/r.Names)
	r.locks[h.name] += h.count * size
	r.requests[h.name] += size
	r.holders = append(r.holders, h)
}

func (h *holder) key(i int) string { return fmt.Sprintf("%s%05d", h.prefix, i) }

// start acquires the locks, all at once or over a third of a lease.
func (h *holder) start(lease Time) {
	h.lease = lease / millisecond * millisecond
	h.run.trace.line(h.run.now, "--", "start", "%v, with %d locks and leases of %.3f s", h.caller, h.count, h.lease.Seconds())
	spread := oneOf(h.run.rand, []Time{0, lease / 3})
	for i := range h.count {
		h.run.after(spread*Time(i)/Time(h.count), func() {
			h.acquire(h.key(i), h.lease, func(q *loadRequest) {
				l := &renewedLock{key: q.keys, token: q.token, since: q.sent}
				h.locks = append(h.locks, l)
				h.answered(l, q)
			})
		})
	}
	h.conn.reconnected = append(h.conn.reconnected, func() {
		for _, l := range h.locks {
			h.renewLock(l)
		}
	})
}

func (h *holder) renewLock(l *renewedLock) {
	if !l.renewing {
		l.renewing = true
		h.renew(l.key, l.token, h.lease, func(q *loadRequest) { h.answered(l, q) })
	}
}

func (h *holder) answered(l *renewedLock, q *loadRequest) {
	h.checkLease(l)
	if !q.ok {
		checkLoss.failf("%v is told that it does not hold a lock whose lease is running", h.caller)
	}
	l.since, l.renewing = q.sent, false
	h.run.at(q.sent+h.lease/3, func() {
		if l.since == q.sent {
			h.renewLock(l)
		}
	})
}

func (h *holder) checkLease(l *renewedLock) {
	if h.run.now >= l.since+h.lease {
		checkLoss.failf("%v has lost one of %d locks at %.3f s, although its lease of %.3f s is long enough for commits of %.3f s",
			h.caller, h.count, (l.since + h.lease).Seconds(), h.lease.Seconds(), h.run.commitTime().Seconds())
	}
}

func (h *holder) checkLeases() {
	for _, l := range h.locks {
		h.checkLease(l)
	}
}

// addJob adds workers that acquire keys as fast as they can. They release them, or let them all expire, either one
// after the other or many at the same moment. A single worker may use the connection of a holder.
func (r *loadRun) addJob() {
	name, http, prefix, releases := r.drawName(), r.rand.chance(0.2), r.drawPrefix(), r.rand.chance(0.6)
	lease, together := oneOf(r.rand, []Time{1, 10, 20})*r.commitTime()+50*millisecond, r.rand.chance(0.5)
	workers := oneOf(r.rand, []int{1, 1, 10, 100, 400})
	depth := max(1, oneOf(r.rand, []int{1, 8, 24})*loadEntryBytes/len(prefix)/workers)
	r.trace.line(r.now, "--", "start", "a job of %s, with %d workers and %d requests of each in flight", name, workers, depth)
	for range workers {
		c := oneOf(r.rand, r.holders).caller
		if workers > 1 || r.rand.chance(0.5) {
			c = r.newCaller("worker", name, http)
		}
		r.requests[c.name] += min(depth*c.requestBytes(prefix), connectionBytes)
		var next func(*loadRequest)
		next = func(q *loadRequest) {
			switch key := fmt.Sprint(prefix, r.numbers); {
			case q != nil && q.ok && q.lease == longLease:
				c.release(q.keys, q.token, next)
			case releases:
				c.acquire(key, longLease, next)
			case together:
				c.acquire(key, lease-r.now%lease+50*millisecond, next)
			default:
				c.acquire(key, lease, next)
			}
		}
		r.starts = append(r.starts, func() {
			for range depth {
				next(nil)
			}
		})
	}
}

// addRenewalFlood adds a client that renews a few locks without a pause, on up to 200 connections. Half of its
// renewals have tokens that hold nothing.
func (r *loadRun) addRenewalFlood() {
	name, prefix, locks := r.drawName(), r.drawPrefix(), r.rand.between(1, 5)
	if r.locks[name] > 0 {
		return // within its own name, a flood takes the turns of all its connections from the holders
	}
	callers := make([]*caller, oneOf(r.rand, []int{1, 20, 200}))
	for i := range callers {
		callers[i] = r.newCaller("flood", name, false)
		r.requests[name] += min(floodDepth/len(callers)*callers[i].requestBytes(prefix), connectionBytes)
	}
	r.locks[name] += locks * callers[0].requestBytes(prefix)
	r.trace.line(r.now, "--", "start", "a flood of renewals of %s, on %d connections", name, len(callers))
	var again func(*loadRequest)
	again = func(q *loadRequest) { q.caller.renew(q.keys, q.token, longLease, again) }
	for i := range locks {
		r.starts = append(r.starts, func() {
			callers[0].acquire(fmt.Sprint(prefix, i), longLease, func(q *loadRequest) {
				for j := range floodDepth / locks {
					c := callers[j%len(callers)]
					c.renew(q.keys, q.token, longLease, again)
					c.renew(q.keys, 1<<50+r.numbers, longLease, again)
				}
			})
		})
	}
}

// lightClient has one request at a time, and nothing else on its connection. Over HTTP it has a name of its own.
type lightClient struct {
	*caller
	open *loadRequest
}

func (r *loadRun) addLightClient() {
	name, http := r.drawName(), r.rand.chance(0.3)
	if http {
		name = "web"
	}
	l := &lightClient{caller: r.newCaller("light client", name, http)}
	r.lights, r.starts = append(r.lights, l), append(r.starts, func() { l.next(nil) })
}

func (l *lightClient) next(q *loadRequest) {
	l.checkWait()
	if q != nil && q.ok && q.lease != 0 {
		l.open = l.release(q.keys, q.token, l.next)
	} else {
		l.open = l.acquire("light", longLease, l.next)
	}
}

func (l *lightClient) checkWait() {
	r := l.run
	if allowed := lightCommits*r.commitTime() + r.timeAtShare(r.requests[l.name]); l.open != nil && r.now > l.open.sent+allowed {
		checkLightWait.failf("%v has waited %.3f s for one request, although commits take %.3f s",
			l.caller, (r.now - l.open.sent).Seconds(), r.commitTime().Seconds())
	}
}
