package checker_test

import (
	"slices"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

// mutations corrupt a valid run. Each reports whether it applied, and makes only changes
// that are certain to be violations.
var mutations = []struct {
	name  string
	check string // that must find it
	do    func(g *generated) bool
}{
	{"two grants swap their tokens", history.Tokens, (*generated).swapTokens},
	{"a token is granted twice", history.Tokens, (*generated).repeatToken},
	{"a lease ends early", history.Exclusion, (*generated).shortenLease},
	{"a release never was", history.Exclusion, (*generated).dropRelease},
	{"a release is answered twice", history.Linearizable, (*generated).releaseTwice},
	{"a release with nobody's token frees the key", history.Linearizable, (*generated).releaseWithNobodysToken},
	{"a holder is told that it is none", history.Linearizable, (*generated).denyHolder},
	{"a key that nobody wants is held", history.Linearizable, (*generated).holdByNobody},
	{"a lease never ends", history.Linearizable, (*generated).holdForEver},
	{"a wait ends early", history.Answers, (*generated).endWaitEarly},
	{"busy without a cap", history.Answers, (*generated).beBusy},
	{"an answer is late", history.InTime, (*generated).answerLate},
	{"an answer never comes", history.InTime, (*generated).neverAnswer},
	{"two who are queued swap their places", history.Fair, (*generated).swapPlaces},
	{"one who is queued is passed over", history.Fair, (*generated).passOver},
	{"a free key is granted late", history.Prompt, (*generated).grantLate},
	{"a write is lost", checker.Register, (*generated).loseWrite},
	{"a write comes twice", checker.Register, (*generated).writeTwice},
	{"the newest holder is refused", checker.Register, (*generated).refuseNewest},
	{"an older holder is let in", checker.Register, (*generated).admitOlder},
	{"a node differs", checker.Digests, func(g *generated) bool {
		g.Digests[g.rng.IntN(len(g.Digests))].Hash = "other"
		return true
	}},
	{"a process ends", checker.Nodes, func(g *generated) bool {
		g.Events = append(g.Events, record.Event{Kind: record.ExitKind})
		return true
	}},
}

func isGranted(o *record.Op) bool { return o.Outcome == history.Granted }

// pair returns two grants of which the first was answered before the second was
// asked for.
func (g *generated) pair() (a, b *record.Op) {
	b = g.op(func(b *record.Op) bool {
		return isGranted(b) && slices.ContainsFunc(g.Ops, func(a record.Op) bool { return isGranted(&a) && a.Return < b.Call })
	})
	return g.op(func(a *record.Op) bool { return isGranted(a) && a.Return < b.Call }), b
}

func (g *generated) swapTokens() bool {
	a, b := g.pair()
	a.Token, b.Token = b.Token, a.Token
	return true
}

func (g *generated) repeatToken() bool {
	a, b := g.pair()
	b.Token = a.Token
	return true
}

// shortenLease: the lease was longer than the time until the next grant, and
// nobody released it.
func (g *generated) shortenLease() bool {
	o := g.op(func(o *record.Op) bool { return isGranted(o) && g.after(o) != nil && g.releases(o.Token) == 0 })
	if o != nil {
		o.Lease += 100
	}
	return o != nil
}

// endsBefore reports whether the lease of the grant that a release is about can't
// be over by t, so that only the release, asked for once, can have ended it.
func (g *generated) endsBefore(release *record.Op, t int64) bool {
	if release.Outcome != history.Released || g.releases(release.Token) != 1 {
		return false
	}
	grant := g.grantOf(release)
	return t < grant.Call+int64(grant.Lease)*second
}

func (g *generated) dropRelease() bool {
	o := g.op(func(o *record.Op) bool {
		if o.Outcome != history.Released {
			return false
		}
		next := g.after(g.grantOf(o))
		return next != nil && g.endsBefore(o, next.Return)
	})
	if o != nil {
		g.Ops = slices.DeleteFunc(g.Ops, func(p record.Op) bool { return p.Kind == history.Release && p.Token == o.Token })
	}
	return o != nil
}

func (g *generated) releaseTwice() bool {
	o := g.op(func(o *record.Op) bool { return o.Outcome == history.Released })
	if o != nil {
		again := *o
		again.Call, again.Return = o.Return+1, o.Return+2
		g.add(again)
	}
	return o != nil
}

func (g *generated) releaseWithNobodysToken() bool {
	o := g.op(func(o *record.Op) bool { return o.Token == historytest.Nobodys && o.Outcome == history.NotHeld })
	if o != nil {
		o.Outcome = history.Released
	}
	return o != nil
}

func (g *generated) denyHolder() bool {
	o := g.op(func(o *record.Op) bool { return g.endsBefore(o, o.Return) })
	if o != nil {
		o.Outcome = history.NotHeld
	}
	return o != nil
}

func (g *generated) holdByNobody() bool {
	g.add(record.Op{Op: history.Op{Kind: history.Acquire, Key: "fresh", Lease: 1, Return: 1, Outcome: history.TimedOut}})
	return true
}

func (g *generated) holdForEver() bool {
	at := g.End + 100*second
	g.add(record.Op{Op: history.Op{Kind: history.Acquire, Key: "0", Lease: 1, Call: at, Return: at + 1, Outcome: history.TimedOut}})
	return true
}

func (g *generated) endWaitEarly() bool {
	o := g.op(func(o *record.Op) bool { return o.Outcome == history.TimedOut && o.Wait > 0 })
	if o != nil {
		o.Return = o.Call + int64(o.Wait)*second - 1
	}
	return o != nil
}

func (g *generated) beBusy() bool {
	o := g.op(func(o *record.Op) bool { return o.Outcome == history.TimedOut })
	if o != nil {
		o.Outcome = history.Busy
	}
	return o != nil
}

func (g *generated) answerLate() bool {
	o := g.op(func(o *record.Op) bool {
		return o.Kind == history.Release && o.Outcome != history.Unknown && g.isCalmAfter(o.Call)
	})
	if o != nil {
		o.Return = o.Call + int64(slack) + 1
	}
	return o != nil
}

func (g *generated) neverAnswer() bool {
	done := g.answerLate()
	if i := g.some(len(g.Ops), func(i int) bool { return g.Ops[i].Return == g.Ops[i].Call+int64(slack)+1 }); i >= 0 {
		g.Ops[i].Outcome = history.Unknown
	}
	return done
}

// queued returns two of which the first was queued before the second came, and
// was served before it; the second before a certain time.
func (g *generated) queued(before func(w *record.Op) int64) (w, o *record.Op) {
	for range g.Ops {
		w = g.op(isGranted)
		o = g.op(func(o *record.Op) bool { return g.isQueuedBefore(w, o) && o.Return < before(w) })
		if o != nil {
			return w, o
		}
	}
	return nil, nil
}

func (g *generated) swapPlaces() bool {
	w, o := g.queued(func(*record.Op) int64 { return history.Never })
	if o != nil {
		w.Token, o.Token = o.Token, w.Token
		w.Return, o.Return = max(o.Return, w.Return), max(o.Call, w.Return)
	}
	return o != nil
}

func (g *generated) passOver() bool {
	w, o := g.queued(func(w *record.Op) int64 { return w.Call + int64(w.Wait)*second })
	if o != nil {
		w.Outcome, w.Token = history.TimedOut, 0
		w.Return = w.Call + int64(w.Wait)*second
	}
	return o != nil
}

// grantLate: the first grant of a key, while no other can have been under way.
func (g *generated) grantLate() bool {
	o := g.op(func(o *record.Op) bool {
		return isGranted(o) && o.Wait > 0 && g.isCalmAfter(o.Call) && !slices.ContainsFunc(g.Ops, func(p record.Op) bool {
			return p.Kind == history.Acquire && p.Key == o.Key && p.Outcome == history.Unknown && p.Call < o.Call+int64(slack) ||
				isGranted(&p) && p.Key == o.Key && p.Token < o.Token
		})
	})
	if o != nil {
		o.Return = o.Call + int64(slack) + 1
	}
	return o != nil
}

// seenAfter reports whether the register of fact i is read later.
func (g *generated) seenAfter(i int) bool {
	return slices.ContainsFunc(g.Facts[i+1:], func(f record.Fact) bool {
		return f.Key == g.Facts[i].Key && f.Kind == record.FactRead
	})
}

func (g *generated) loseWrite() bool {
	i := g.fact(record.FactWritten, func(i int, _ *record.Fact) bool { return g.seenAfter(i) })
	if i >= 0 {
		g.Facts = slices.Delete(g.Facts, i, i+1)
	}
	return i >= 0
}

func (g *generated) writeTwice() bool {
	i := g.fact(record.FactWritten, func(int, *record.Fact) bool { return true })
	if i >= 0 {
		g.Facts = slices.Insert(g.Facts, i, g.Facts[i])
	}
	return i >= 0
}

func (g *generated) refuseNewest() bool {
	i := g.fact(record.FactWritten, func(int, *record.Fact) bool { return true })
	if i >= 0 {
		g.Facts[i].Kind = record.FactRefused
	}
	return i >= 0
}

func (g *generated) admitOlder() bool {
	i := g.fact(record.FactRefused, func(int, *record.Fact) bool { return true })
	if i >= 0 {
		g.Facts[i].Kind = record.FactWritten
		g.Facts[i].Value++
	}
	return i >= 0
}
