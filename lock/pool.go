package lock

// An S may take fewer keys than it names. Those that it names are then a pool. It waits in all their
// queues like a key set, and reserves the free keys at which it is in front until they are enough.
// Its grant is an ordinary lock or key set, which knows nothing of the other keys.

// validTake reports whether an S may take so many of the keys that it names. The limit of a pool is
// 1, so a key has room for it exactly if nobody holds that key.
func validTake(take, named int, l limit) bool {
	return take >= 1 && take <= min(named, SetMax) && (take == named || l == exclusive)
}

// isJob reports whether c is an S.
func (c *command) isJob() bool { return c.take != 0 }

func (c *command) isPool() bool { return c.takes() < c.keys.count }

// takes is how many keys the grant of an acquire has.
func (c *command) takes() int {
	if c.isJob() {
		return int(c.take)
	}
	return c.keys.count
}

// isJob reports whether the grant or waiter has come from an S.
func (p *profile) isJob() bool { return p.take != 0 }

// isPool is never true of a grant.
func (p *profile) isPool() bool { return p.takes() < int(p.keys) }

func (p *profile) takes() int {
	if p.isJob() {
		return int(p.take)
	}
	return int(p.keys)
}

// listedTake is how many keys an acquire takes, as listings show it: 0 unless it has a pool.
func listedTake(takes, named int) int {
	if takes == named {
		return 0
	}
	return takes
}

// choose marks as spare all keys of a pool that are available, but for the lowest that it takes.
func (a *attempt) choose() {
	left := a.takes()
	for i := range a.found() {
		switch {
		case a.access[i] == blocked:
		case left > 0:
			left--
		default:
			a.access[i] = spare
		}
	}
}

// narrow trades a reference to the profile of a pool for one to the profile of its grant.
func (ps *profiles) narrow(id profileID) profileID {
	p := ps.At(id).profile
	p.keys = p.take
	return ps.replace(id, p)
}

// largeKeys is what a waiter that names so many keys counts for in LargeWaiterKeysMax.
func largeKeys(named int) int {
	if named > SetMax {
		return named
	}
	return 0
}

func (t *Table) fitsLargeWaiterCap(named int) bool {
	return t.waiters.largeKeys+largeKeys(named) <= LargeWaiterKeysMax
}

// Whenever a waiter leaves, the front waiter of each of its keys is looked at. For a large pool that takes
// 64 steps, and one entry of withdrawals behind such pools would repeat them 200,000 times. So a large pool that
// has too few keys is stalled: it is not looked at again until it gets nearer to one. No outcome depends on that.

func (t *Table) anyStalled() bool { return len(t.handOffs.stalled) > 0 }

func (t *Table) stallIfLarge(id waiterID) {
	if t.positionCount(t.waiters.At(id)) > SetMax {
		t.handOffs.stalled[id] = true
	}
}

// unstallFront must be called when a key has lost a holder, its front waiter, or the last keeper before that.
func (t *Table) unstallFront(key keyID) { delete(t.handOffs.stalled, t.front(key)) }
