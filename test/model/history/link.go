package history

import (
	"cmp"
	"slices"
)

// link returns ops with what each request means in the light of the others. It copies
// them only if there is something to add.
func link(ops []Op, r *Rules) []Op {
	ops = linkJobs(ops, r)
	sets := map[uint64]*Op{}       // by token
	requests := map[uint64][]*Op{} // tries and withdrawals, by number
	for i := range ops {
		o := &ops[i]
		if (o.Outcome == Granted || o.hasReceipt()) && o.Set != nil {
			sets[o.Token] = o
		}
		if o.Request != 0 {
			requests[o.Request] = append(requests[o.Request], o)
		}
	}
	var linked []Op
	edit := func(i int) *Op {
		if linked == nil {
			linked = slices.Clone(ops)
		}
		return &linked[i]
	}
	for i := range ops {
		switch o := &ops[i]; {
		case o.Kind == Acquire && len(requests[o.Request]) > 1:
			edit(i).sequel = sequelOf(o, requests[o.Request])
		case o.Kind == Release || o.Kind == Keep:
			if set := sets[o.Token]; set != nil && o.standsFor(set) {
				*edit(i) = o.About(set.Set)
			}
		}
	}
	if linked == nil {
		return ops
	}
	return linked
}

// standsFor reports whether o releases or renews a whole set by its first key. Older
// rules answer that with NotHeld, so this answer counts only if the set was a Q or an S.
func (o *Op) standsFor(set *Op) bool {
	return o.Key == set.Set[0] && (o.Outcome != NotHeld || set.Request != 0 || set.hasReceipt())
}

// sequel is what later tries and withdrawals do to one try. Times may be Never.
type sequel struct {
	cancelled int64 // from then on it may time out or lose its grant for no other reason
	withdrawn int64 // from then on it surely does not hold
}

func sequelOf(try *Op, all []*Op) *sequel {
	s := &sequel{Never, Never}
	for _, o := range all {
		if o.Kind == Withdraw || o.Try > try.Try {
			s.cancelled = min(s.cancelled, o.Call)
		}
		if o.Outcome == Withdrawn && (o.Call > try.Return || o.Conn == try.Conn && o.Call > try.Call) {
			s.withdrawn = min(s.withdrawn, o.Return)
		}
	}
	if slices.ContainsFunc(all, func(o *Op) bool { return o.Try > try.Try }) {
		s.withdrawn = Never // a repeat takes the number from an expired grant
	}
	return s
}

func (o *Op) cancelled() int64 {
	if o.sequel == nil {
		return Never
	}
	return o.sequel.cancelled
}

func (o *Op) withdrawn() int64 {
	if o.sequel == nil {
		return Never
	}
	return o.sequel.withdrawn
}

// findInherited finds the acquires that may have taken the place of an earlier one: a repeated Q,
// an S with the holder ID of a waiter, or an A with the owner of a waiter that lost its connection.
func (k *keyLog) findInherited(r *Rules) {
	type identity struct{ request, owner uint64 }
	kept := map[identity]Interval{}
	keptForID := map[holder]Interval{}
	k.inherited = map[*Op]int64{}
	for _, o := range k.ops {
		if o.Kind != Acquire {
			continue
		}
		id := identity{o.Request, cmp.Or(o.Request, o.Owner)}
		place, ok := kept[id]
		if ok && o.Call <= place.Until {
			k.inherited[o] = place.From
		}
		if o.Holder != "" && o.wait() > 0 {
			position, ok := keptForID[o.holder()]
			if ok && o.Call <= position.Until {
				k.inherited[o] = min(k.firstCall(o), position.From)
			}
			if !o.hasReceipt() { // a grant has used its position up
				keptForID[o.holder()] = Interval{k.firstCall(o), max(position.Until, r.decided(o))}
			}
		}
		switch {
		case o.Request != 0:
			kept[id] = Interval{k.firstCall(o), Never}
		case !o.known() && o.Set == nil && (o.wait() > 0 || r.mayBlock(o)):
			kept[id] = Interval{k.firstCall(o), max(place.Until, r.settled(o))}
		}
	}
}

// findPromoted finds the acquires that may rank before waiters that asked first. The retry of a grant that was given back
// unseen goes before all who waited for its keys. That is more than its first try had only if this took over an expired
// key past the queue, or got another key of a pool. A later call with its holder ID may inherit that position.
func (k *keyLog) findPromoted(r *Rules) {
	k.promoted = map[*Op]bool{}
	openUntil := map[holder]int64{} // of the promoted acquires
	for _, o := range k.ops {
		if o.Kind != Acquire {
			continue
		}
		until, hasID := openUntil[o.holder()]
		if o.Try > 0 && (r.TakeOverExpired || len(o.namedKeys()) > o.takes()) || hasID && o.Call <= until {
			k.promoted[o] = true
			if o.Holder != "" && !o.hasReceipt() {
				openUntil[o.holder()] = max(until, r.decided(o))
			}
		}
	}
}

// arrival returns the earliest time that can count for the position of o in the queue.
func (k *keyLog) arrival(o *Op) int64 {
	if stamp := k.stamps.rangeOf(o).lowest; stamp != noStamp {
		return min(k.firstCall(o), k.stamps.lastAtMost(stamp))
	}
	return k.firstCall(o)
}

// firstCall returns the earliest call of o and the acquires whose position it may have.
func (k *keyLog) firstCall(o *Op) int64 {
	if at, ok := k.inherited[o]; ok {
		return at
	}
	return o.Call
}
