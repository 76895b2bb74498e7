package history

import (
	"cmp"
	"maps"
	"slices"
	"sort"
)

// A key is shared if any acquire of it has a limit other than 1. Its grants overlap, so
// there is no single sequence of holders to search. Instead, those that surely hold
// together must have room, whoever is kept waiting needs a possible reason, and the
// answers about each token are searched by themselves.

// sharersPerEntry is how many waiters one entry grants. More may be queued with room to spare.
const sharersPerEntry = 4096

// overfull checks each grant against the holders that were surely there when it was made.
func (k *keyLog) overfull(f *findings, r *Rules) {
	until := k.heldUntil(r)
	for _, o := range k.ops {
		if i, ok := k.place[o.Token]; ok && (o.Outcome == Released || o.Outcome == Kept) {
			until[i] = max(until[i], o.Call) // an expired holder counts until it is ended
		}
	}
	var holders []int
	for i, t := range k.holds {
		holders = slices.DeleteFunc(holders, func(h int) bool { return until[h] <= t.began.Until })
		for _, h := range holders {
			other := k.holds[h].grant
			if len(holders) >= min(other.limit(), t.grant.limit()) {
				f.add(Exclusion, k.name, "granted without room beside %d holders: %v, and then %v", len(holders), other, t.grant)
				break
			}
			if other.Place != nil && t.grant.Place != nil && *other.Place == *t.grant.Place {
				f.add(Exclusion, k.name, "one place was granted twice: %v, and then %v", other, t.grant)
			}
		}
		holders = append(holders, i)
	}
}

// rival is an acquire that may hold a shared key, or wait for it, from its call until a time.
type rival struct {
	*Op
	until  int64
	latest int64 // the highest until of this rival and all that were called before it
}

func (k *keyLog) findRivals(r *Rules) {
	lapsed, released := map[uint64]int64{}, map[uint64]int64{} // by token
	for _, o := range k.ops {
		switch {
		case o.Outcome == Kept:
			lapsed[o.Token] = max(lapsed[o.Token], r.by(o.Return, o.lease()))
		case o.releasedNow():
			released[o.Token] = o.Return
		}
	}
	for _, span := range k.unseen {
		k.rivals = append(k.rivals, rival{Op: &Op{Kind: Acquire, Call: span.From}, until: r.unnoticed(span.Until)})
	}
	for _, o := range k.ops {
		until, wasReleased := released[o.Token]
		switch {
		case o.Kind != Acquire:
			continue
		case o.Outcome == Granted && wasReleased:
		case o.Outcome == Granted:
			until = r.unnoticed(max(lapsed[o.Token], k.holds[k.place[o.Token]].over))
		case o.mayHaveActed():
			until = r.unnoticed(r.by(r.settled(o), o.lease()))
		case o.mayKeepKeys():
			until = r.settled(o)
		case o.Outcome == Busy || o.wait() == 0 && !r.mayBlock(o):
			continue
		default:
			until = o.Return
		}
		k.rivals = append(k.rivals, rival{Op: o, until: until})
	}
	slices.SortStableFunc(k.rivals, func(a, b rival) int { return cmp.Compare(a.Call, b.Call) })
	var latest int64
	for i := range k.rivals {
		latest = max(latest, k.rivals[i].until)
		k.rivals[i].latest = latest
	}
}

// obstacle reports whether o may have been kept from the key at some instant of s: it
// has no room beside all its rivals of that time, or one is a set that may wait for
// another key, or a waiting period goes on. If so, that reason holds at least until the returned time.
func (k *keyLog) obstacle(o *Op, s Interval, rules *Rules) (until int64, possible bool) {
	if until, possible = rules.waitingDuring(s); possible {
		return until, true
	}
	until = Never
	count, limit := 1, min(o.limit(), sharersPerEntry)
	n := sort.Search(len(k.rivals), func(i int) bool { return k.rivals[i].Call > s.Until })
	for ; n > 0 && k.rivals[n-1].latest >= s.From; n-- {
		r := k.rivals[n-1]
		behind := o.Outcome == Granted && r.Outcome == Granted && r.Token > o.Token
		if r.Op == o || r.until < s.From || behind {
			continue
		}
		until = min(until, r.until)
		if r.Set != nil && r.Outcome != Granted {
			return r.until, true
		}
		if r.Set != nil && r.Return >= s.From {
			return r.Return, true
		}
		if count, limit = count+1, min(limit, r.limit()); count > limit {
			return until, true
		}
	}
	return 0, false
}

// needlessWait checks that no acquire of a shared key times out, or waits in calm, without
// a possible obstacle. A set may have had one at another key.
func (k *keyLog) needlessWait(f *findings, r *Rules) {
	for _, o := range k.ops {
		if o.takes() > 1 || o.Outcome != Granted && o.Outcome != TimedOut {
			continue
		}
		waited := o.Return
		if o.Outcome == TimedOut {
			waited = min(waited, r.waits(o))
			if _, possible := k.obstacle(o, Interval{o.Call, o.Return}, r); !possible && o.cancelled() > o.Return {
				f.add(Answers, k.name, "timed out although the key had room: %v", o)
			}
		}
		for from := o.Call; r.by(from, 0) < waited; {
			until, possible := k.obstacle(o, Interval{from, r.by(from, 0)}, r)
			if !possible {
				f.add(Prompt, k.name, "the key had room since %.6fs, but was not granted to %v", float64(from)/1e9, o)
				break
			}
			from = min(until, waited) + 1
		}
	}
}

// byToken splits a shared key into one unshared key for each token that a request named.
func (k *keyLog) byToken() (groups []*group) {
	ops := map[uint64][]*Op{}
	for _, o := range k.ops {
		if o.Kind != Inspect && (o.Kind != Acquire || o.Outcome == Granted) {
			ops[o.Token] = append(ops[o.Token], o)
		}
	}
	for _, token := range slices.Sorted(maps.Keys(ops)) {
		part := &keyLog{name: k.name, ops: ops[token], disorder: k.disorder}
		if i, ok := k.place[token]; ok {
			part.holds, part.place = k.holds[i:i+1], map[uint64]int{token: 0}
		}
		groups = append(groups, &group{keys: []*keyLog{part}})
	}
	return groups
}
