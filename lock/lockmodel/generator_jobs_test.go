package lockmodel

import (
	"math"
	"slices"
	"strconv"
)

const (
	jobsVersion = 5      // the first with pools and holder IDs
	poolMax     = 64     // keys that an S, a U or an O may name
	roomyCap    = 10_000 // no random log comes near it
)

// Requests have few holder IDs, so that they meet at one key. One has the bytes of a call ID.
var holderIDs = [][16]byte{callIDs[1], {2, 15: 1}}

// planJobs makes this a log that switches to jobsVersion, mostly from the rules just before.
func (g *generator) planJobs() {
	g.sets = true
	g.keys = []string{"a", "b", "ab", "c", "d", "abc"}[:2+g.rng.IntN(5)]
	if g.one(15) {
		for i := range poolMax {
			g.keys = append(g.keys, strconv.Itoa(i))
		}
	}
	g.limits = pick(g, []uint16{1}, []uint16{3}, []uint16{0, 1, 1, 2, 3})
	g.sharingFrom = 1
	g.doneFrom = pick(g, 1, 1, 1, 0)
	g.jobsFrom = pick(g, 1, 2+g.rng.IntN(stepsPerRun/2))
}

// adaptToJobs lets most leaders queue pools, and gives some caps that fit the size of those, or few tokens.
func (g *generator) adaptToJobs(s *Settings) {
	switch g.rng.IntN(4) {
	case 0, 1:
		s.MaxKeys = roomyCap
		s.MaxWaiters = roomyCap
		s.MaxWaitersPerKey = roomyCap
	case 2:
		s.MaxKeys = uint32(1 + g.rng.IntN(len(g.keys)+1))
		s.MaxWaiters = uint32(g.rng.IntN(4 * len(g.keys)))
		s.MaxWaitersPerKey = uint32(1 + g.rng.IntN(5))
	}
	if g.one(15) {
		s.TokenSeed = math.MaxUint64 - g.rng.Uint64N(20)
	}
	s.GrantAfter /= pick[uint64](g, 1, 10)
}

// jobCommand returns an S, a U or an O, or an older command that is aimed at what they have left.
func (g *generator) jobCommand() Command {
	switch n := g.rng.IntN(20); {
	case n < 6:
		return g.jobRequest()
	case n < 12:
		return g.askAgain()
	case n < 15:
		return g.useHolder()
	case n < 19:
		return g.endJob()
	}
	return pick(g, g.expire(), Command{Op: Gone, Conn: g.conn()}, Command{Op: Identify, Conn: g.conn(), Label: Label{SecretName: pick(g, "x", "y")}})
}

func (g *generator) jobRequest() Command {
	c := g.request()
	c.Op = JobRequest
	c.Detailed = false
	if g.one(3) { // so that queues form
		c.WaitMillis = 15_000
		c.LeaseMillis = 15_000
	}
	if !g.one(3) {
		c.Holder = pick(g, holderIDs...)
	}
	if !g.one(3) {
		c.Set = g.pool()
	}
	c.Take = pick(g, 1, 1, 2, 1+g.rng.IntN(len(c.Set)), len(c.Set)-1, len(c.Set))
	return wellFormed(c)
}

// wellFormed changes what an edge would not write into an S.
func wellFormed(c Command) Command {
	c.Set = c.Set[:min(len(c.Set), poolMax)]
	c.Take = min(max(1, c.Take), len(c.Set), lockSetMax)
	if c.Take < len(c.Set) {
		c.Limit = 1
	}
	if c.Holder != noHolder {
		c.CallID = noCall
	}
	return c
}

// pool is any number of keys that an S may name, in the order of their bytes.
func (g *generator) pool() []string {
	keys := slices.Clone(g.keys)
	g.rng.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	n := pick(g, 2, 3, 1+g.rng.IntN(len(keys)), lockSetMax+g.rng.IntN(2), poolMax)
	return slices.Sorted(slices.Values(keys[:min(n, len(keys), poolMax)]))
}

func union(keys, others []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(keys, others))))
}

// someJob is a waiter or a grant, mostly one with a holder ID.
func (g *generator) someJob() Claim {
	for range 2 {
		if earlier := g.someGrantOrWaiter(); earlier.Holder != noHolder {
			return earlier
		}
	}
	return g.someGrantOrWaiter()
}

func (g *generator) someGrantOrWaiter() Claim {
	if len(g.model.grants) > 0 && g.one(3) {
		return pick(g, g.model.grants...).Claim
	}
	return g.someClaim()
}

// askAgain asks for something that waits or holds, as a retry or as another call. Sometimes one thing is changed.
func (g *generator) askAgain() Command {
	earlier := g.someJob()
	c := g.jobRequest()
	c.Set = earlier.Keys
	c.Take = earlier.Take
	c.Limit = earlier.Limit
	c.Holder = earlier.Holder
	if g.one(3) {
		c.Owner = earlier.Owner
		c.Try = earlier.Try + pick[uint16](g, 1, 1, 1, 0)
	}
	switch g.rng.IntN(16) {
	case 0, 1, 2:
		c.Set = union(c.Set, g.pool())
	case 3:
		c.Set = g.pool()
	case 4:
		c.Take += pick(g, -1, 1)
	case 5:
		c.Limit = pick[uint16](g, 0, 1, 2, math.MaxUint16)
	case 6:
		c.Holder = pick(g, noHolder, pick(g, holderIDs...))
	}
	return wellFormed(c)
}

// useHolder returns a U or an O.
func (g *generator) useHolder() Command {
	earlier := g.someJob()
	c := Command{Op: FindHolder, Conn: g.conn(), Owner: pick(g, earlier.Owner, g.rng.Uint64N(1<<20)), Holder: earlier.Holder}
	c.Set = pick(g, earlier.Keys, []string{pick(g, earlier.Keys...)}, g.pool())
	if c.Holder == noHolder {
		c.Holder = pick(g, holderIDs...)
	}
	if g.one(2) {
		c.Op = RenewHolder
		c.LeaseMillis = g.millis()
	}
	return c
}

// endJob tries one of the ways to end a waiter or a grant.
func (g *generator) endJob() Command {
	if len(g.model.grants) == 0 || g.one(3) {
		earlier := g.someJob()
		return Command{Op: Withdraw, Conn: g.conn(), Owner: earlier.Owner, Key: pick(g, g.key(), pick(g, earlier.Keys...))}
	}
	held := pick(g, g.model.grants...)
	c := Command{Op: pick(g, Release, Release, Free, Force, ReleaseLater), Conn: g.conn(), Token: held.Token, Key: held.Keys[0]}
	if c.Op == ReleaseLater {
		c.LeaseMillis = g.millis()
	}
	return c
}
