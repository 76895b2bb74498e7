package history

import (
	"cmp"
	"slices"
)

// implausibleAnswer finds an answer that is wrong by itself.
func (f *findings) implausibleAnswer(o *Op, r *Rules) {
	switch {
	case !o.known():
	case o.Return < o.Call:
		f.add(Answers, o.name(), "answered before it was sent: %v", o)
	case o.Outcome == Busy && !r.Busy:
		f.add(Answers, o.name(), "busy, although no limit is set: %v", o)
	case o.Outcome == Granted && (o.Place != nil) != (o.Set == nil && o.Limit >= 2),
		o.Place != nil && o.Kind == Acquire && (*o.Place < 0 || *o.Place >= o.Limit):
		f.add(Answers, o.name(), "the place does not fit the limit: %v", o)
	case r.mayBlock(o): // from one restart to the next, maybe not in this one
	case o.Outcome == TimedOut && o.Return < r.waits(o) && !r.mayRefuseEntry(o):
		f.add(Answers, o.name(), "timed out before its wait had elapsed: %v", o)
	}
}

// late finds an answer that takes too long in a calm interval. An earlier request may be lost
// without its client knowing yet.
func (f *findings) late(o *Op, r *Rules) {
	due := r.by(o.Call, o.wait())
	switch {
	case o.Kind == Gone || r.mayBlock(o) || o.Return <= due:
	case o.known():
		f.add(InTime, o.name(), "the answer took too long: %v", o)
	case r.calmFor(o.Call, due):
		f.add(InTime, o.name(), "the answer did not come in time: %v", o)
	}
}

// tokensOutOfOrder: no token is granted twice, and of two grants of whatever
// keys the one that was answered before the other was asked for has the
// smaller token.
func (f *findings) tokensOutOfOrder() {
	byReturn := grants(f.ops)
	slices.SortStableFunc(byReturn, func(a, b *Op) int { return cmp.Compare(a.Return, b.Return) })
	seen := make(map[uint64]*Op, len(byReturn))
	for _, o := range byReturn {
		if before := seen[o.Token]; before != nil {
			f.add(Tokens, o.name(), "%v, a token that was granted before: %v", o, before)
		} else if o.Token == 0 {
			f.add(Tokens, o.name(), "token 0: %v", o)
		}
		seen[o.Token] = o
	}
	byCall := slices.Clone(byReturn)
	slices.SortStableFunc(byCall, func(a, b *Op) int { return cmp.Compare(a.Call, b.Call) })
	var highest *Op // of those answered before the call of o
	for _, o := range byCall {
		for len(byReturn) > 0 && byReturn[0].Return < o.Call {
			if highest == nil || highest.Token < byReturn[0].Token {
				highest = byReturn[0]
			}
			byReturn = byReturn[1:]
		}
		if highest != nil && o.Token < highest.Token {
			f.add(Tokens, o.name(), "%v, out of token order after %v", o, highest)
		}
	}
}

func grants(ops []Op) []*Op {
	var list []*Op
	for i := range ops {
		if ops[i].Kind == Acquire && ops[i].Outcome == Granted {
			list = append(list, &ops[i])
		}
	}
	return list
}

// partOfSet: no key but the first releases or renews a set.
func (k *keyLog) partOfSet(f *findings) {
	for _, o := range k.ops {
		if t := k.holdOf(o); t != nil && t.grant.Set != nil && o.Set == nil && (o.Outcome == Released || o.Outcome == Kept) {
			f.add(Answers, k.name, "%v, which names only a part of %v", o, t.grant)
		}
	}
}

// heldUntil returns for each grant the earliest time at which it can have ended.
func (k *keyLog) heldUntil(r *Rules) []int64 {
	freed := make([]int64, len(k.holds)) // by an answered release too
	end := make([]int64, len(k.holds))
	for i := range k.holds {
		t := &k.holds[i]
		freed[i] = t.freed
		end[i] = t.grant.Call + r.least(t.grant.lease())
	}
	for _, o := range k.ops {
		i, ok := k.place[o.Token]
		switch {
		case !ok || o.Kind == Acquire:
		case o.releasedNow():
			freed[i] = min(freed[i], o.Call)
		case o.Outcome == Released:
			end[i] = k.holds[i].later.extend(end[i], o)
		case o.Outcome == Kept:
			end[i] = max(end[i], o.Call+r.least(o.lease()))
		}
	}
	for i := range end {
		end[i] = min(end[i], freed[i])
	}
	return end
}

// holdsOverlap: between two grants of a key with nothing known in between
// there is a release or the end of a lease.
func (k *keyLog) holdsOverlap(f *findings, r *Rules) {
	until := k.heldUntil(r)
	for i := 1; i < len(k.holds); i++ {
		before, after := k.holds[i-1].grant, k.holds[i].grant
		if until[i-1] > after.Return {
			f.add(Exclusion, k.name, "granted while it was held: %v, and then %v", before, after)
		}
	}
}
