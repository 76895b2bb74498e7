package sim

import (
	"slices"

	"ticketing/test/model/history"
)

// task does one thing after another: acquire, hold, release.
type task struct {
	c     *client
	turn  int // rises with each step, so that a planned step can become void
	id    int // within its client, from 1
	grant *heldLock
	stale uint64 // a token that was once ours
	owner uint64 // to use again for a retry, for the same keys
	keys  []string
	tries int // failures since the last grant

	arrival arrival
}

// plan lets f be the next step unless something else comes first.
func (t *task) plan(d Time, f func()) {
	t.turn++
	turn := t.turn
	t.c.sim.after(d, func() {
		t.c.awake(func() {
			if t.turn == turn {
				f()
			}
		})
	})
}

// again plans the next acquire, backing off after failures.
func (t *task) again() {
	p := &t.c.sim.params.Client
	lengthen := Time(1) << min(t.tries, 10)
	t.tries++
	t.plan(min(t.c.think()*lengthen, p.BackOff), t.acquire)
}

// acquire asks for some key.
func (t *task) acquire() {
	c, p := t.c, &t.c.sim.params.Client
	r := c.sim.clientRand
	if most := c.sim.reduction.Requests; c.sim.closing || most != 0 && c.sim.requests >= most {
		return
	}
	if c.sendsQ() && c.session.up {
		t.owner = 0
		if !t.startsJobTurn() {
			t.startCall()
		}
		return
	}
	if c.extended && !c.wire3 && c.sim.sharingRand.chance(0.02) { // the server may have been upgraded
		c.leaveIf(c.session)
	}
	if t.owner == 0 {
		t.drawAcquire()
	}
	o := &op{Op: history.Op{
		Kind: history.Acquire, Owner: t.owner,
		Wait: uint16(r.between(0, p.WaitMax)), Lease: uint16(r.between(1, p.LeaseMax)),
	}}
	o.Op = o.About(t.keys)
	if !c.submit(t, o) {
		t.plan(c.think(), t.acquire)
		return
	}
	if r.chance(p.Abandon) {
		s := c.session
		c.sim.after(r.around(second), func() { c.awake(func() { c.leaveIf(s) }) })
	}
}

// drawAcquire chooses the owner and keys of an acquire other than Q.
func (t *task) drawAcquire() {
	c, p := t.c, &t.c.sim.params
	c.owners++
	t.owner = uint64(c.id)<<32 | c.owners
	set := 0.0
	if c.wire3 {
		set = p.Client.Set
	} else if p.Sharing.SmallOwners {
		t.owner = uint64(t.id)
	}
	t.keys = c.drawKeys(c.sim.clientRand.IntN(p.Client.Keys), set)
}

// drawKeys returns the key with index i or, with the probability set, a key set that has it.
func (c *client) drawKeys(i int, set float64) []string {
	p, r := &c.sim.params.Client, c.sim.wire3Rand
	keys := []string{c.sim.keys.use(i)}
	if p.SetMax < 2 || !r.chance(set) {
		return keys
	}
	for range r.between(2, p.SetMax) - 1 {
		i = (i + 1 + r.IntN(p.Keys-1)) % p.Keys
		if key := c.sim.keys.use(i); !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// settled goes on after an answer.
func (t *task) settled(o *op) {
	c := t.c
	t.owner = 0
	switch {
	case o.answered != nil:
		o.answered(o)
	case o.call != nil:
		o.call.settled(o)
	case o.DelayMillis > 0:
		t.releasedLater(o)
	case o.badRepeat:
		t.plan(c.think(), t.release)
	case o.Outcome == history.Granted:
		t.held(o)
	case o.Kind == history.Acquire:
		t.again()
	case o.Outcome == history.Kept:
		t.grant.until = max(t.grant.until, c.safeUntil(o))
		c.sim.checks.held(t.grant)
		if !t.renewsRoutinely() {
			t.plan(c.think(), t.release)
		}
	default:
		if o.Kind == history.Keep || t.grant != nil && o.Token != t.grant.token {
			t.plan(c.think(), t.release)
			return
		}
		t.drop()
		t.again()
	}
}

// held decides what to do with a grant.
func (t *task) held(o *op) {
	c, p := t.c, &t.c.sim.params.Client
	r := c.sim.clientRand
	t.grant = c.believe(o)
	c.sim.checks.held(t.grant)
	if len(t.grant.keys) > 1 {
		c.sim.lastSet = t.grant
	}
	t.tries = 0
	switch {
	case c.sim.closing:
		t.release()
	case r.chance(p.Forget):
		t.drop()
		t.again()
	case c.sim.sharingRand.chance(c.sim.params.Sharing.Force):
		t.plan(c.think(), t.forceRelease)
	case o.call != nil && c.sim.sharingRand.chance(c.sim.params.Sharing.BadRepeat):
		t.plan(c.think(), t.badRepeat)
	case o.call != nil && Time(o.Return-o.Call) > o.lease()/10: // the Go client renews after a long wait
		t.keep()
	case r.chance(p.Keep) && !c.wire3:
		t.plan(c.think(), t.keep)
	case r.chance(p.WrongToken) && (o.call == nil || o.Limit == 1): // or it may be another holder's
		t.plan(c.think(), t.wrongRelease)
	default:
		t.plan(c.think(), t.release)
	}
}

// drop forgets the lock. It stays valid until it expires, unless a release was sent.
func (t *task) drop() {
	t.stale = t.grant.token
	t.grant = nil
}

// release releases the lock, or sometimes first names the wrong keys.
func (t *task) release() {
	keys, r, p := t.grant.keys, t.c.sim.wire3Rand, &t.c.sim.params.Client
	switch {
	case t.renewsBeforeRelease():
	case t.choosesReleaseLater():
		t.releaseLater()
	case t.c.wire3 && r.chance(p.OddKeys):
		t.oddRelease(t.oddKeys())
	case len(keys) > 1 && r.chance(p.OneOfSet):
		t.oddRelease([]string{t.c.wrongKeyOf(keys)})
	case !t.c.wire3 && t.c.sim.lastSet != nil && r.chance(p.OneOfSet):
		t.misuseLock(t.c.sim.lastSet)
	default:
		t.giveUp(t.grant.token)
	}
}

// oddRelease names other keys than those that are held: it has no effect.
func (t *task) oddRelease(keys []string) {
	o := &op{Op: history.Op{Kind: history.Release, Token: t.grant.token}}
	o.Op = o.About(keys)
	t.try(o, t.release)
}

// oddKeys are the held ones with one more, or without one, or just another one.
func (t *task) oddKeys() []string {
	r := t.c.sim.wire3Rand
	keys := slices.Clone(t.grant.keys)
	if len(keys) > 2 && r.chance(0.5) {
		i := r.IntN(len(keys))
		return slices.Delete(keys, i, i+1)
	}
	other := t.c.sim.keys.use(r.IntN(t.c.sim.params.Client.Keys))
	if slices.Contains(keys, other) {
		return []string{other + "-odd"}
	}
	keys = append(keys, other)
	slices.Sort(keys)
	return keys
}

// wrongKeyOf draws a key by which c can neither release nor renew a set.
func (c *client) wrongKeyOf(set []string) string {
	if !c.wire3 && c.sim.params.mayShare() {
		set = set[1:]
	}
	return set[c.sim.wire3Rand.IntN(len(set))]
}

func (t *task) forceRelease() {
	t.c.sim.force(t.grant)
	t.plan(t.c.think(), t.release)
}

// force has an operator take a lock away. To the history that is an unanswered release.
func (sim *Simulation) force(l *heldLock) {
	if h := sim.leader(); h != nil {
		l.ended = true
		release := history.Op{Kind: history.Release, Token: l.token, Call: int64(sim.now), Return: int64(sim.now)}
		sim.history = append(sim.history, &op{Op: release.About(l.keys)})
		h.deliver(h.life, func() {
			if h.node.ForceRelease(l.keys[len(l.keys)-1], l.token) == nil {
				sim.checks.stats.Forced++
			}
		})
	}
}

// misuseLock tries to release or renew a set by a key that does not stand for it.
func (t *task) misuseLock(set *heldLock) {
	r := t.c.sim.wire3Rand
	o := &op{Op: history.Op{Kind: history.Release, Token: set.token, Key: t.c.wrongKeyOf(set.keys)}}
	if r.chance(0.5) {
		o.Kind, o.Lease = history.Keep, 5
	}
	t.try(o, t.release)
}

// wrongRelease sends a release with a token that is not the holder's.
func (t *task) wrongRelease() {
	wrong := t.stale
	if r := t.c.sim.clientRand; wrong == 0 || r.chance(0.5) {
		// One below may have been this key's, but is so no more. One above
		// might be somebody's by now.
		wrong = t.grant.token - uint64(r.IntN(2))
	}
	t.giveUp(wrong)
}

func (t *task) giveUp(token uint64) {
	o := &op{Op: history.Op{Kind: history.Release, Token: token, Key: t.grant.keys[0]}}
	if t.c.wire3 {
		o.Op = o.About(t.grant.keys)
	}
	if token == t.grant.token {
		t.grant.ended, t.grant.later = true, nil
	}
	t.try(o, func() { t.giveUp(token) })
}

func (t *task) keep() { t.try(t.newRenewal(), t.keep) }

func (t *task) newRenewal() *op {
	o := &op{Op: history.Op{Kind: history.Keep, Key: t.grant.keys[0], Token: t.grant.token}}
	if t.c.sendsQ() {
		o.LeaseMillis = t.c.drawLeaseMillis()
	} else {
		o.Lease = uint16(t.c.sim.clientRand.between(1, t.c.sim.params.Client.LeaseMax))
	}
	return o
}

// try sends a request about the held key, now or when there is a connection,
// and gives up after some time.
func (t *task) try(o *op, again func()) {
	if t.c.submit(t, o) {
		return
	}
	t.tries++
	if t.tries > 20 {
		t.drop()
		t.again()
		return
	}
	t.plan(t.c.think(), again)
}

// unknown continues after a request that got no decision.
func (t *task) unknown(o *op) {
	c := t.c
	switch {
	case o.unanswered != nil:
		o.unanswered()
	case o.call != nil:
		o.call.lost(o)
	case t.grant != nil && c.sim.clientRand.chance(0.7):
		t.plan(c.think(), t.release)
	case t.grant != nil:
		t.drop()
		t.again()
	case c.persistent:
		t.plan(c.retryDelay(), t.acquire)
	default:
		if !c.sim.clientRand.chance(c.sim.params.Client.SameOwner) {
			t.owner = 0
		}
		t.again()
	}
}
