package sim

import (
	"fmt"
	"slices"

	"ticketing/test/model/history"
)

// longHolders is how many more clients a run has whose members go back: two of each longRole.
const longHolders = 6

type longRole int

const (
	newKeys   longRole = iota // each of its locks has a new key, which is free in any earlier state
	jobsKey                   // a job with a holder ID, which takes turns with the other at one key
	contender                 // it waits for the locks of the others, and prefers forgotten ones
)

// longHolder is the only task of such a client. Its lease is as long as the waiting periods allow, and it renews
// that often. So a period that is missing or too short gives a key a second holder.
type longHolder struct {
	*task
	role      longRole
	lock      *heldLock // nil if it has none
	releaseAt Time
	// inLogUntil is until when the log that is in use has the lock, and savedFor how much of that time the saved states have.
	inLogUntil, savedFor Time
}

func (c *client) startLongHolder() {
	l := &longHolder{task: &task{c: c, id: 1}, role: longRole(c.id % 3)}
	c.wire3 = false
	c.dial()
	c.sim.longHolders = append(c.sim.longHolders, l)
	l.plan(c.sim.reduction.Idle, l.acquire)
}

func (l *longHolder) lease() Time { return l.c.sim.params.Forgetting.LongLease }

// ask sends a request, and calls then with its answer, or again without one.
func (l *longHolder) ask(request history.Op, then func(*op), again func()) {
	retry := func() { l.plan(l.c.sim.waitRand.span(0, l.lease()/30), again) }
	if !l.c.submit(l.task, &op{Op: request, answered: then, unanswered: retry}) {
		retry()
	}
}

func (l *longHolder) acquire() {
	c, sim, r := l.c, l.c.sim, l.c.sim.waitRand
	l.lock, l.inLogUntil, l.savedFor = nil, 0, 0
	if most := sim.reduction.Requests; sim.closing || most != 0 && sim.requests >= most {
		return
	}
	lease := l.lease()
	request := history.Op{Kind: history.Acquire, Key: l.nextKey(), Owner: r.Uint64(), Wait: 1, Lease: uint16(lease / second)}
	if l.role == jobsKey && c.session.jobs {
		request = sim.newRequest(request.Keys(), 1, 1000, uint32(lease/millisecond))
		request.Take, request.Holder, request.SecretName = 1, "job-of-"+c.name(), c.secretName()
	}
	l.ask(request, func(o *op) {
		if o.Outcome != history.Granted {
			l.plan(r.span(0, lease/30), l.acquire)
			return
		}
		l.lock, l.releaseAt = c.believe(o), sim.now
		if l.role != contender {
			l.releaseAt += r.span(0, oneOf(r, []Time{1, 1, 1, 5})*lease)
		}
		l.confirmed(o)
	}, l.acquire)
}

func (l *longHolder) nextKey() string {
	sim := l.c.sim
	switch l.role {
	case newKeys:
		return fmt.Sprint("long-", sim.requests)
	case contender:
		for _, locks := range [][]*heldLock{sim.checks.forgotten.locks, sim.checks.holders.locks} {
			wanted := slices.DeleteFunc(slices.Clone(locks), func(h *heldLock) bool { return h.op.Client <= runClients || !h.valid(sim) })
			if len(wanted) > 0 {
				return oneOf(sim.waitRand, wanted).keys[0]
			}
		}
	}
	return "long"
}

func (l *longHolder) confirmed(o *op) {
	sim := l.c.sim
	l.lock.until = max(l.lock.until, l.c.safeUntil(o))
	sim.checks.held(l.lock)
	sim.checks.forgotten.confirmed(l, o)
	l.plan(sim.waitRand.span(0, l.lease()/5), l.renew)
}

// renew goes on however long there has been no answer, as a script does.
func (l *longHolder) renew() {
	sim := l.c.sim
	if sim.now >= l.releaseAt || sim.closing {
		l.release()
		return
	}
	request := history.Op{Kind: history.Keep, Key: l.lock.keys[0], Token: l.lock.token, Lease: uint16(l.lease() / second)}
	l.ask(request, func(o *op) {
		if o.Outcome == history.Kept {
			l.confirmed(o)
			return
		}
		sim.checks.forgotten.refused(l, o)
		l.plan(0, l.acquire)
	}, l.renew)
}

func (l *longHolder) release() {
	if l.lock.ended = true; l.lock.hasHolderID() {
		l.c.sim.checks.holders.releasing(l.lock.op)
	}
	l.ask(history.Op{Kind: history.Release, Key: l.lock.keys[0], Token: l.lock.token}, func(*op) { l.plan(0, l.acquire) }, l.release)
}
