package sim

import "fmt"

// absentee is a waiter whose connection ends, again and again. Each time it waits for two new keys. A holder has the
// first, and a rival waits for that behind it. The second is free, so the absentee reserves it.
type absentee struct {
	*caller
	holder, rival *caller
	draws         rng
}

// absence is one such wait, at the moment when the connection has ended.
type absence struct {
	*absentee
	held     *loadRequest // the holder's grant
	reserved string
	acquire  *loadRequest // the absentee's
	rivals   *loadRequest
}

// drawAbsentee gives one to half of the runs in which nothing else decides about positions. It has a stream of its own.
func (r *loadRun) drawAbsentee(seed uint64) {
	draws := newFeatureRNG(seed, "absentee")
	if !draws.chance(0.5) || r.ReleaseOnDisconnect || r.changesLeader {
		return
	}
	const name = "absentees" // no quota applies to it
	r.extraNames++
	a := &absentee{caller: r.newProbe(name, false), holder: r.newProbe(name, false), rival: r.newProbe(name, false), draws: draws}
	r.starts = append(r.starts, a.wait)
	r.lastAtLeast(3 * awayTime)

	// In the grace period the table itself keeps the positions, but only for retries that are decided before its end.
	graceEnd := r.now + gracePeriod
	for r.step(graceEnd) {
	}
	r.now = graceEnd
}

func (a *absentee) wait() {
	if a.conn.socket == nil {
		a.conn.dial()
	}
	key := fmt.Sprint("absent-", a.run.newNumber())
	a.holder.acquire(key, longLease, func(held *loadRequest) {
		w := &absence{absentee: a, held: held, reserved: key + "b"}
		w.acquire = a.waitFor(key+" "+w.reserved, ignoreAnswer)
		a.afterEarlierRequests(func() {
			w.rivals = a.rival.waitFor(key, ignoreAnswer)
			a.rival.afterEarlierRequests(w.begin)
		})
	})
}

func (w *absence) begin() {
	w.conn.hangUp()
	clear(w.conn.open)
	oneOf(w.draws, []func(){w.returnInTime, w.returnInTime, w.missTurn, w.stayAway})()
}

// returnInTime sends the retry behind a backlog, so that it may still be queued when its time is over.
func (w *absence) returnInTime() {
	pause := oneOf(w.draws, []Time{w.draws.span(0, awayTime-1), awayTime - 1})
	w.acquire.try++
	w.acquire.done = func(*loadRequest) { w.wait() }
	w.rivals.done = func(*loadRequest) {
		checkWaiters.failf("%v gets the key before %v, which has returned %.3f s after its break", w.rival, w.caller, pause.Seconds())
	}
	w.run.after(pause, func() {
		w.conn.dial()
		w.sendBacklog(w.draws.IntN(probeBacklogBytes))
		w.conn.ask(w.acquire)
		w.afterEarlierRequests(func() { w.holder.release(w.held.keys, w.held.token, ignoreAnswer) })
	})
}

func (w *absence) missTurn() {
	w.holder.release(w.held.keys, w.held.token, func(*loadRequest) {
		w.run.after(w.run.baseWait(), func() {
			if !w.rivals.succeeded() {
				checkWaiters.failf("%v still waits for a key that was released, behind %v, which is gone", w.rival, w.caller)
			}
			w.wait()
		})
	})
}

// stayAway needs no margin for the disconnect. That is never queued, so it is in the log before the rival's try.
func (w *absence) stayAway() {
	w.run.after(awayTime+millisecond, func() {
		w.rival.acquire(w.reserved, longLease, func(try *loadRequest) {
			if !try.succeeded() {
				checkWaiters.failf("%v is refused a free key, which %v reserves although it has been gone for %.0f s", w.rival, w.caller, awayTime.Seconds())
			}
			w.wait()
		})
	})
}
