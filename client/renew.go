package client

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"ticketing/internal/sleep"
	"ticketing/proto"
)

// This file renews locks in the background, without a goroutine or a timer for each. A lock's
// alarm puts it into the renewer's queue. The renewer's one goroutine finds a connection and
// sends all that is queued, and the connection's reader hands each answer to its lock. After a
// failure the lock goes back into the queue, until its lease is over.

// backgroundRenewal is the state of a lock's renewal. The lock's mu guards it.
type backgroundRenewal struct {
	queued bool  // it is with the renewer
	call   *call // it has been sent on conn, and is unanswered; nil otherwise
	conn   *conn
	// breaks is the pool's count when a server last confirmed the lock. If the count has grown,
	// the server may have lost the lock or given it away, and the holder should know now.
	breaks uint64
}

func (r *backgroundRenewal) underWay() bool { return r.queued || r.call != nil }

// advanceRenewal starts a renewal if one is due, and gives up one that is late. It returns when
// to call it again. The caller holds mu.
func (l *Lock) advanceRenewal(now time.Duration) (next time.Duration) {
	r := &l.renewal
	if r.call != nil && !l.pool.client.closing.Load() {
		if lateAt := r.call.sentAt + answerTimeOf(&r.call.request); now < lateAt {
			return lateAt
		}
		l.renewalFailed(errSilent)
		r.conn.giveUpRenewal(r.call)
		r.call, r.conn = nil, nil
	}
	switch due := l.renewalDue(); {
	case r.underWay():
	case now < due:
		return due
	case l.pool.client.closing.Load():
		l.renewalFailed(ErrClosed)
	default:
		r.queued = true
		l.pool.renewer.add(l)
	}
	return l.until
}

// renewalDue is when the lock should be renewed, which may be in the past. The caller holds mu.
func (l *Lock) renewalDue() time.Duration {
	switch {
	case !l.pool.features.renewal:
		return l.until
	case l.renewal.breaks != l.pool.breaks.Load():
		return 0
	case len(l.holders) == 0:
		return l.until
	}
	// A third of the lease, rounded down to a common beat. Locks that were acquired at different
	// times then share a wake-up and a write.
	return (l.until - guaranteedPart(l.lease) + l.lease/3).Truncate(l.lease / beatsPerLease)
}

// sendRenewal sends the queued renewal on cn, unless it is no longer needed. That happens under
// mu, so that no such renewal follows the lock's release.
func (l *Lock) sendRenewal(cn *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.stillNeedsRenewal() {
		return
	}
	r := l.renewalRequest()
	if len(l.holders) == 0 { // nobody has asked for a longer lease, and a renewal never shortens one
		r.lease = max(MinLease, cn.features.unit)
	}
	cl := l.pool.client.newCall(&r)
	cl.renews = l
	if l.renewal.queued = false; cn.queue(cl, false) == nil {
		l.renewal.call, l.renewal.conn = cl, cn
	}
	l.advance()
}

// stillNeedsRenewal takes the lock out of the queue if it has ended or its work has returned.
// The caller holds mu.
func (l *Lock) stillNeedsRenewal() bool {
	if now := l.pool.client.now(); l.leftAt(now) > 0 && l.renewalDue() <= now {
		return true
	}
	l.renewal.queued = false
	l.advance()
	return false
}

func (l *Lock) renewalRequest() request {
	return request{op: proto.OpKeep, keys: l.keys, id: l.token, lease: l.lease}
}

// renewalEnded takes the result of a background renewal. An answer counts even if the renewal was
// given up as late: a server that is always that slow would otherwise cost the lock.
func (l *Lock) renewalEnded(cl *call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.renewal.call == cl {
		l.renewal.call, l.renewal.conn = nil, nil
	} else if cl.err != nil { // it was given up, and another has taken its place
		return
	}
	switch {
	case l.ending != notEnded:
	case cl.err != nil:
		l.renewalFailed(cl.err)
		l.advance()
	case cl.answer.op == proto.ReplyNotHeld:
		l.endLocked(forgotten)
	case cl.request.lease == l.lease:
		l.renewal.breaks = max(l.renewal.breaks, cl.answer.breaks)
		l.extend(cl.answer.since)
	default: // it was only a check
		l.renewal.breaks, l.failure = max(l.renewal.breaks, cl.answer.breaks), nil
		l.advance()
	}
}

// dropRenewal stops waiting for the renewal of a lock that has ended. The caller holds mu.
func (l *Lock) dropRenewal() {
	if r := &l.renewal; r.call != nil {
		r.conn.abandon(r.call)
		r.call, r.conn = nil, nil
	}
}

// renewer sends the renewals of one pool. Its goroutine runs only while locks are queued.
type renewer struct {
	pool *pool

	mu      sync.Mutex
	queue   []*Lock
	running bool
}

func (w *renewer) add(locks ...*Lock) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue = append(w.queue, locks...)
	if !w.running && w.pool.client.beginCall() == nil {
		w.running = true
		go w.run()
	}
}

// take returns the queued locks. If there are none, run must end.
func (w *renewer) take() (locks []*Lock) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.pool.client.closing.Load() {
		locks = w.queue
	}
	w.queue, w.running = nil, len(locks) > 0
	return locks
}

func (w *renewer) run() {
	defer w.pool.client.calls.Done()
	for locks := w.take(); len(locks) > 0; locks = w.take() {
		w.send(locks)
	}
}

// send makes one attempt to find a connection for locks. If that fails, they are queued again.
func (w *renewer) send(locks []*Lock) {
	p, c := w.pool, w.pool.client
	// The shortest lease sets the pace of the dials.
	r := slices.MinFunc(locks, func(a, b *Lock) int { return cmp.Compare(a.lease, b.lease) }).renewalRequest()
	r.deadline = c.now() + retryTime
	var err error
	for len(locks) > 0 && err == nil {
		var cn *conn
		if cn, err = p.connectionFor(c.open, &r); err == nil {
			locks = slices.DeleteFunc(locks, func(l *Lock) bool {
				if !cn.carries(new(l.renewalRequest())) { // a member that lags behind offers less
					r.lease = l.lease
					return false
				}
				l.sendRenewal(cn)
				return true
			})
		}
	}
	if err == errOutOfTime {
		err = p.unanswered()
	}
	w.add(slices.DeleteFunc(locks, func(l *Lock) bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.ending == notEnded {
			l.renewalFailed(err)
		}
		return !l.stillNeedsRenewal()
	})...)
	if final(err) { // there may be a connection, and then the pool does not back off
		sleep.For(c.open, renewalRetry(r.lease))
	}
}

// renewalRetry is the longest pause between attempts to renew a lease.
func renewalRetry(lease time.Duration) time.Duration {
	return min(max(lease/100, backoffMin/2), backoffMax)
}
