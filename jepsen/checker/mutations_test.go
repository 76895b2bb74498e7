package checker_test

import (
	"slices"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// mutations corrupt a valid run, one for each check. Each reports whether it applied, and makes only changes
// that are certain to be violations.
var mutations = []struct {
	name  string
	check string // that must find it
	do    func(g *generated) bool
}{
	{"two grants swap their tokens", history.Tokens, (*generated).swapTokens},
	{"a release never was", history.Exclusion, (*generated).dropRelease},
	{"a holder is told that it is none", history.Linearizable, (*generated).denyHolder},
	{"a wait ends early", history.Answers, (*generated).endWaitEarly},
	{"an answer is late", history.InTime, (*generated).answerLate},
	{"one who is queued is passed over", history.Fair, (*generated).passOver},
	{"a free key is granted late", history.Prompt, (*generated).grantLate},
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

func (g *generated) denyHolder() bool {
	o := g.op(func(o *record.Op) bool { return g.endsBefore(o, o.Return) })
	if o != nil {
		o.Outcome = history.NotHeld
	}
	return o != nil
}

func (g *generated) endWaitEarly() bool {
	o := g.op(func(o *record.Op) bool { return o.Outcome == history.TimedOut && o.Wait > 0 })
	if o != nil {
		o.Return = o.Call + int64(o.Wait)*second - 1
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

// queued returns two of which the first was queued before the second came, and
// was served before it; the second before the wait of the first was over.
func (g *generated) queued() (w, o *record.Op) {
	for range g.Ops {
		w = g.op(isGranted)
		o = g.op(func(o *record.Op) bool { return g.isQueuedBefore(w, o) && o.Return < w.Call+int64(w.Wait)*second })
		if o != nil {
			return w, o
		}
	}
	return nil, nil
}

func (g *generated) passOver() bool {
	w, o := g.queued()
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

func (g *generated) admitOlder() bool {
	i := g.some(len(g.Facts), func(i int) bool { return g.Facts[i].Kind == record.FactRefused })
	if i >= 0 {
		g.Facts[i].Kind = record.FactWritten
		g.Facts[i].Value++
	}
	return i >= 0
}
