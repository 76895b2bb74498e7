package history

import (
	"cmp"
	"maps"
	"slices"
)

// All who use one holder ID are one holder. Until the time of its receipt is over, no stranger has its keys,
// or its place in a semaphore, however often its token is replaced meanwhile. Only two things end that early:
//
//   - A release with the token of the receipt, or a later one of the same ID, even if it got no answer. So a release
//     that has failed can end what a later renewal promises, but not what a later acquire does, whose token is higher.
//   - A retry or withdrawal of the acquire, unless the grant is pinned.

// promise is what the answers about one token say: its holder has the key at least until some time.
type promise struct {
	first *Op // the answer that told of the token first
	live  *Op // the last request that was sent, of those that found the grant live
	limit int
	until int64
	// granted is when the token surely had been granted, since it or a higher one was known.
	granted int64
}

// brokenPromises checks what holder IDs are promised at this key. queued is from queuedSince.
func (k *keyLog) brokenPromises(f *findings, r *Rules, queued map[*Op]int64) {
	if len(k.jobs) == 0 {
		return
	}
	var all []promise
	for _, j := range k.jobs {
		own := k.promisesTo(j, f, r)
		k.denied(j, own, f, r, queued)
		all = append(all, own...)
	}
	for i, until := range k.heldUntil(r) {
		if o := k.holds[i].grant; o.Holder == "" {
			all = append(all, promise{first: o, live: o, limit: o.limit(), until: until})
		}
	}
	slices.SortStableFunc(all, func(a, b promise) int { return cmp.Compare(a.first.Token, b.first.Token) })
	granted := int64(Never)
	for i := range slices.Backward(all) {
		granted = min(granted, all[i].first.Return)
		all[i].granted = granted
	}

	var holding []promise // at most one for each holder ID
	for _, p := range all {
		holding = slices.DeleteFunc(holding, func(h promise) bool { return h.until <= p.granted })
		i := slices.IndexFunc(holding, func(h promise) bool { return h.first.SameHolder(p.first) })
		if i < 0 {
			k.intruded(holding, &p, f)
			holding = append(holding, p)
			continue
		}
		k.replacedWrongly(&holding[i], &p, f, r)
		if p.until >= holding[i].until {
			holding[i] = p
		}
		holding[i].live = p.live
	}
}

// promisesTo returns one promise for each token that the ID has had at this key.
func (k *keyLog) promisesTo(j *jobLog, f *findings, r *Rules) (list []promise) {
	byToken := map[uint64][]*Op{}
	for _, o := range j.ops {
		if o.Token != 0 {
			byToken[o.Token] = append(byToken[o.Token], o)
		}
	}
	released := int64(Never) // when a release of this token or a later one was first sent
	for _, token := range slices.Backward(slices.Sorted(maps.Keys(byToken))) {
		ops := byToken[token]
		p := k.promiseOf(ops, j, r)
		k.contradictory(&p, ops, j, f)
		if p.first == nil {
			continue
		}
		for _, o := range ops {
			if o.Kind == Release && (o.Outcome == Released || o.mayHaveActed()) {
				released = min(released, o.Call)
			}
		}
		p.until = max(min(p.until, released), p.live.Call)
		list = append(list, p)
	}
	return list
}

// promiseOf sums up the requests about one token, but for its releases. Without a receipt, first is nil.
func (k *keyLog) promiseOf(ops []*Op, j *jobLog, r *Rules) promise {
	p := promise{limit: j.lostLimit}
	cancelled := int64(0) // if its acquire has no answer, the grant may be given back at any time
	for _, o := range ops {
		if !o.hasReceipt() && o.Outcome != Kept {
			continue
		}
		if o.hasReceipt() && (p.first == nil || o.Return < p.first.Return) {
			p.first = o
		}
		if p.live == nil || o.Call > p.live.Call {
			p.live = o
		}
		if o.Outcome == Found {
			continue // a deposed leader may give this answer without vouching for its time
		}
		began := o.Call
		if o.Outcome == Granted {
			p.limit = o.limit()
			cancelled = o.cancelled()
			if !k.shared {
				began = k.holds[k.place[o.Token]].began.From
			}
		}
		p.until = max(p.until, began+r.least(o.lease()))
	}
	if !j.pinned[ops[0].Token] {
		p.until = min(p.until, cancelled)
	}
	return p
}

// contradictory finds answers about one token that cannot all be right.
func (k *keyLog) contradictory(p *promise, ops []*Op, j *jobLog, f *findings) {
	for _, o := range ops {
		switch {
		case p.first == nil && (o.Outcome == Kept || o.Outcome == Released):
			f.add(Answers, k.name, "the token is of other keys: %v", o)
		case o.hasReceipt() && !sameKeysAndPlace(o, p.first):
			f.add(Answers, k.name, "two receipts of one token differ: %v, and %v", p.first, o)
		case o.Outcome == Released && o.Return < p.live.Call:
			f.add(Answers, k.name, "a grant was found after its release: %v, and then %v", o, p.live)
		}
	}
	if p.first == nil {
		return
	}
	switch i, seen := k.place[p.first.Token]; {
	case seen && !k.holds[i].grant.SameHolder(p.first):
		f.add(Answers, k.name, "%v, which is the grant of another holder: %v", p.first, k.holds[i].grant)
	case !seen && !j.lostAcquires.overlap(0, p.first.Return):
		f.add(Answers, k.name, "no acquire can have got this token: %v", p.first)
	}
}

func sameKeysAndPlace(a, b *Op) bool {
	return slices.Equal(a.Got, b.Got) && (a.Place == nil) == (b.Place == nil) && (a.Place == nil || *a.Place == *b.Place)
}

// intruded checks a new holder against the others that surely were there when it was granted. Holders
// without an ID are compared with each other elsewhere.
func (k *keyLog) intruded(holding []promise, p *promise, f *findings) {
	if p.first.Holder == "" && !slices.ContainsFunc(holding, func(h promise) bool { return h.first.Holder != "" }) {
		return
	}
	for _, h := range holding {
		if len(holding) >= min(h.limit, p.limit) {
			f.add(Exclusion, k.name, "granted while it was held, beside %d holders: %v, and then %v", len(holding), h.first, p.first)
			return
		}
		if h.first.Place != nil && p.first.Place != nil && *h.first.Place == *p.first.Place {
			f.add(Exclusion, k.name, "one place was granted twice: %v, and then %v", h.first, p.first)
		}
	}
}

// replacedWrongly checks a grant that was made while its holder ID surely had the key. It must have taken the
// place of the old one, and promise no less.
func (k *keyLog) replacedWrongly(old, p *promise, f *findings, r *Rules) {
	switch next := p.first; {
	case old.live.Call > p.granted:
		f.add(Exclusion, k.name, "one holder ID had two grants: %v, and %v", old.live, next)
	case !next.Pinned:
		f.add(Answers, k.name, "a holder has entered again, but its grant is not pinned: %v, and then %v", old.first, next)
	case !sameKeysAndPlace(old.first, next):
		f.add(Answers, k.name, "a holder has entered again, and got other keys or another place: %v, and then %v", old.first, next)
	case next.Return+r.least(next.lease()+millisecond) < old.until: // a receipt is rounded down
		f.add(Answers, k.name, "a holder has entered again, and its lease ends earlier than before: %v, and then %v", old.first, next)
	}
}

// denied finds requests that were answered as if their ID did not hold the key, although it surely did. A release by ID
// must also not miss a grant to an acquire that was queued before it: it has either found that grant, or ended the wait.
func (k *keyLog) denied(j *jobLog, promises []promise, f *findings, r *Rules, queued map[*Op]int64) {
	var held, heldOrAwaited []Interval
	for _, p := range promises {
		span := Interval{p.first.Return, p.until}
		held = append(held, span)
		if since, ok := queued[p.first]; ok {
			span.From = since
		}
		heldOrAwaited = append(heldOrAwaited, span)
	}
	holds := newTimes(held)
	holdsOrWaits := newTimes(heldOrAwaited)
	for _, o := range j.ops {
		switch {
		case o.Kind == FindByID && o.Outcome == NotHeld && holdsOrWaits.enclose(o):
			f.add(Answers, k.name, "a release by holder ID has left a grant or a waiter: %v", o)
		case o.Kind == KeepByID && o.Outcome == NotHeld && holds.enclose(o):
			f.add(Answers, k.name, "a renewal by holder ID has not found its grant: %v", o)
		case o.Outcome == TimedOut && o.cancelled() > o.Return && holds.enclose(o) && !r.mayRefuseEntry(o):
			f.add(Answers, k.name, "a holder could not enter again: %v", o)
		}
	}
}
