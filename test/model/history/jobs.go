package history

import (
	"cmp"
	"slices"
)

// Pools and holder IDs are resolved here, before the checks begin. A request with a receipt becomes one
// about the keys of that receipt. A request that names a token gets the holder ID of its grant.

// holder is whom a holder ID stands for. The same text under two secrets' names is two holders.
type holder struct{ secretName, id string }

func (o *Op) holder() holder { return holder{o.SecretName, o.Holder} }

// SameHolder reports whether two requests have one holder ID.
func (o *Op) SameHolder(other *Op) bool { return o.Holder != "" && o.holder() == other.holder() }

// ByID reports whether o names a grant by its holder ID, and not by its token.
func (o *Op) ByID() bool { return o.Kind == KeepByID || o.Kind == FindByID }

// HeldKeys are the keys of the grant that the answer to o tells of.
func (o *Op) HeldKeys() []string {
	if o.hasReceipt() {
		return o.Got
	}
	return o.Keys()
}

// ReceiptOutcome is the outcome of a request of some kind that is answered with a receipt.
func ReceiptOutcome(kind Kind) Outcome {
	switch kind {
	case KeepByID:
		return Kept
	case FindByID:
		return Found
	}
	return Granted
}

func (o *Op) hasReceipt() bool { return len(o.Got) > 0 }

// takes is how many keys an acquire needs.
func (o *Op) takes() int { return cmp.Or(o.Take, len(o.Keys())) }

// spares is how many of its keys an acquire can do without. That is 0 unless they are a pool.
func (o *Op) spares() int { return len(o.Keys()) - o.takes() }

// namedKeys are the keys in the request, also after linkJobs has narrowed it to those of its receipt.
func (o *Op) namedKeys() []string {
	if o.named != nil {
		return o.named
	}
	return o.Keys()
}

// linkJobs is the part of link that deals with pools and holder IDs.
func linkJobs(ops []Op, r *Rules) []Op {
	if !slices.ContainsFunc(ops, func(o Op) bool { return o.Take > 0 || o.Holder != "" }) {
		return ops
	}
	ops = slices.Clone(ops)
	owners := map[uint64]holder{} // by token
	for i := range ops {
		if o := &ops[i]; o.hasReceipt() {
			o.named = o.Keys()
			*o = o.About(o.Got)
			owners[o.Token] = o.holder()
		}
	}
	byHolder := map[holder][]*Op{}
	for i := range ops {
		o := &ops[i]
		if o.Kind == Release || o.Kind == Keep {
			o.SecretName = owners[o.Token].secretName
			o.Holder = owners[o.Token].id
		}
		if o.Holder != "" {
			byHolder[o.holder()] = append(byHolder[o.holder()], o)
		}
	}
	for _, calls := range byHolder {
		slices.SortStableFunc(calls, func(a, b *Op) int { return cmp.Compare(a.Call, b.Call) })
		linkDemands(calls)
		linkWaiters(calls, r)
		linkDoneGrants(calls)
	}
	return ops
}

// linkDemands goes by what the acquires of one holder have asked for. If that was always the same, there can
// be no holder conflict. And a renewal without an answer may have extended a grant that has keys which it does not name.
func linkDemands(calls []*Op) {
	type demand struct {
		keys        string
		limit, take int
	}
	demands := map[demand][]string{}
	for _, o := range calls {
		if o.Kind == Acquire {
			demands[demand{joinKeys(o.namedKeys()), o.limit(), o.Take}] = o.namedKeys()
		}
	}
	for _, o := range calls {
		switch {
		case o.Outcome == Conflict:
			o.baseless = len(demands) < 2
		case o.Kind == KeepByID && o.mayHaveActed():
			reached := slices.Clone(o.Keys())
			for _, keys := range demands {
				if countCommon(keys, o.Keys()) > 0 {
					reached = append(reached, keys...)
				}
			}
			slices.Sort(reached)
			o.named = o.Keys()
			*o = o.About(slices.Compact(reached))
		}
	}
}

// linkWaiters finds the acquires of one holder that may have met another of its waiters, or a release by its ID.
// Only those can be superseded. And a single try is refused beside a waiter even if its keys are free, so
// that answer says nothing about them. calls are sorted by their Call.
func linkWaiters(calls []*Op, r *Rules) {
	contends := func(o *Op) bool { return o.Kind == FindByID || o.Kind == Acquire && o.wait() > 0 }
	met := make([]bool, len(calls))
	openUntil := int64(-1) // the latest of the earlier contenders
	for i, o := range calls {
		met[i] = openUntil >= o.Call
		if contends(o) {
			openUntil = max(openUntil, r.decided(o))
		}
	}
	nextCall := int64(Never) // of a later contender
	for i, o := range slices.Backward(calls) {
		met[i] = met[i] || nextCall <= o.Return
		if contends(o) {
			nextCall = o.Call
		}
	}
	for i, o := range calls {
		switch {
		case o.Outcome == Superseded && o.Try > 0: // that may have happened to an earlier try
			firstTry := calls[slices.IndexFunc(calls, func(try *Op) bool { return try.Request == o.Request })]
			o.baseless = !slices.ContainsFunc(calls, func(other *Op) bool {
				takesOver := other.Kind == Acquire || other.Kind == FindByID // even a single try, once the waiter has departed
				return takesOver && other.Request != o.Request && other.Call <= o.Return && r.decided(other) >= firstTry.Call
			})
		case o.Outcome == Superseded:
			o.baseless = !met[i]
		case o.Outcome == TimedOut && o.wait() == 0 && met[i]:
			o.Outcome = Moved
		}
	}
}

// linkDoneGrants voids the time-out of a retry that may have found its earlier try done. That happens if
// another process has learnt the token by the holder ID, and has released it with a delay.
func linkDoneGrants(calls []*Op) {
	granted := map[uint64]bool{}
	for _, o := range calls {
		if o.Outcome == Granted {
			granted[o.Token] = true
		}
	}
	first := slices.IndexFunc(calls, func(o *Op) bool { return o.releasesLater() && !granted[o.Token] })
	if first < 0 {
		return
	}
	for _, o := range calls {
		if o.Outcome == TimedOut && o.Try > 0 && calls[first].Call <= o.Return {
			o.Outcome = Moved
		}
	}
}

// implausibleForJob finds an answer to an S, U or O that is wrong by itself.
func (f *findings) implausibleForJob(o *Op) {
	needsReceipt := o.Outcome == Granted && o.Take > 0 || o.ByID() && (o.Outcome == Kept || o.Outcome == Found)
	named := countCommon(o.Got, o.named)
	switch {
	case o.baseless:
		f.add(Answers, o.name(), "no other call with its holder ID can have caused this answer: %v", o)
	case !needsReceipt:
	case named == 0, o.Kind == Acquire && (named != o.Take || len(o.Got) != o.Take):
		f.add(Answers, o.name(), "the keys of the receipt do not fit the request: %v", o)
	case o.RemainingMillis < o.LeaseMillis:
		f.add(Answers, o.name(), "the receipt has less time than the lease: %v", o)
	case o.Pinned && o.Holder == "":
		f.add(Answers, o.name(), "a grant without a holder ID is pinned: %v", o)
	case !o.Pinned && o.Kind == KeepByID:
		f.add(Answers, o.name(), "a renewal by holder ID has not pinned its grant: %v", o)
	}
}

// countCommon returns how many of keys are among others.
func countCommon(keys, others []string) (count int) {
	for _, key := range keys {
		if slices.Contains(others, key) {
			count++
		}
	}
	return count
}
