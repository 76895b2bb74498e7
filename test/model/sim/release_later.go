package sim

import "ticketing/test/model/history"

// laterRelease is a release with a delay that a task has sent, perhaps several times.
type laterRelease struct {
	delayMillis uint32
	firstSent   Time
}

// sendsD reports whether both the client and its connection know X and D.
func (c *client) sendsD() bool { return c.sendsQ() && c.session.detailed }

// choosesReleaseLater reports whether the task releases its lock with a delay, or repeats that.
func (t *task) choosesReleaseLater() bool {
	sim, l := t.c.sim, t.grant
	if !t.c.sendsD() || sim.closing {
		return false
	}
	return l.later != nil || !l.ended && sim.rules4Rand.chance(sim.params.Sharing.ReleaseLater)
}

// releaseLater draws delays that end both before and after the lease.
func (t *task) releaseLater() {
	c, l := t.c, t.grant
	r := c.sim.rules4Rand
	if l.later == nil {
		most := []int{100, 1000 * c.sim.params.Client.LeaseMax}[r.IntN(2)]
		l.ended, l.later = true, &laterRelease{uint32(r.between(1, most)), c.sim.now}
		if c.session.up && c.sim.faulty && r.chance(c.sim.params.Sharing.Delay) {
			// The repeat on the next connection overtakes both this renewal and the first try.
			c.delayPastReconnect()
			c.send(&op{Op: c.renewalOf(l)})
		}
	}
	t.try(&op{Op: l.releaseLaterOp()}, t.release)
}

func (l *heldLock) releaseLaterOp() history.Op {
	return history.Op{Kind: history.Release, Key: l.keys[0], Token: l.token, DelayMillis: l.later.delayMillis}
}

func (c *client) renewalOf(l *heldLock) history.Op {
	return history.Op{Kind: history.Keep, Key: l.keys[0], Token: l.token, LeaseMillis: c.drawLeaseMillis()}
}

// releasedLater goes on after the answer to a release with a delay. If the lease can't have been
// over by now, the client may rely on the key being kept from others until the delay is.
func (t *task) releasedLater(o *op) {
	c, l := t.c, t.grant
	if o.Outcome == history.Released && c.sim.now < l.until {
		c.sim.checks.stats.Done++
		until := c.safeAfter(l.later.firstSent, Time(l.later.delayMillis)*millisecond)
		c.sim.checks.held(&heldLock{op: l.op, keys: l.keys, token: l.token, until: until, done: true})
		for range c.sim.rules4Rand.IntN(3) {
			c.sim.after(c.sim.rules4Rand.around(100*millisecond), func() { c.awake(func() { c.sendLateFrame(l) }) })
		}
	}
	t.drop()
	t.again()
}

// sendLateFrame sends what a proxy may have held up, or a client repeats. None of it may end a
// done grant or move its end, and nobody waits for the answer.
func (c *client) sendLateFrame(l *heldLock) {
	if !c.session.up || !c.sendsD() || c.sim.closing {
		return
	}
	o := &op{Op: l.releaseLaterOp()}
	switch kind := c.sim.rules4Rand.IntN(4); {
	case kind == 0:
		o.Op = c.renewalOf(l)
	case l.op.call == nil:
	case kind == 1:
		o.Op = history.Op{Kind: history.Withdraw, Request: l.op.Request, Owner: l.op.Request, Key: l.keys[0]}
	case kind == 2:
		o.Op, o.badRepeat = l.op.call.request, true
		o.WaitMillis = 0
	}
	if c.session.awaitsAcquire(o) || !c.session.offers(&o.Op) {
		return
	}
	c.sim.checks.stats.LateFrames++
	c.send(o)
}
