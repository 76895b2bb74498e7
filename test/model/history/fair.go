package history

import (
	"cmp"
	"slices"
)

// queuedSince returns when each waiting acquire is known to have been queued: once a later
// request on its connection was answered from the log. A renewal proves nothing, because under
// overload it may pass the acquire.
func queuedSince(ops []Op) map[*Op]int64 {
	byConn := map[int][]*Op{}
	for i := range ops {
		if o := &ops[i]; o.Kind != Gone {
			byConn[o.Conn] = append(byConn[o.Conn], o)
		}
	}
	since := map[*Op]int64{}
	for _, list := range byConn {
		slices.SortStableFunc(list, func(a, b *Op) int { return cmp.Compare(a.Call, b.Call) })
		next := int64(Never) // the first answer to something sent later
		for _, o := range slices.Backward(list) {
			if o.Kind == Acquire && o.known() && next < o.Return {
				since[o] = next
			}
			if o.known() && o.Kind != Keep && o.Kind != KeepByID && o.Outcome != Busy { // B may come without the log
				next = min(next, o.Return)
			}
		}
	}
	return since
}

// mayPassQueue reports whether the grant o may be the takeover of an expired key in a standalone server, is
// for a holder that enters again, or may have the position of a lost grant.
func (k *keyLog) mayPassQueue(o *Op, r *Rules, queued map[*Op]int64) bool {
	_, waited := queued[o]
	return o.Pinned || k.promoted[o] || r.TakeOverExpired && !waited
}

// unfair finds an acquire that overtook a queued waiter.
func (k *keyLog) unfair(f *findings, r *Rules, queued map[*Op]int64) {
	var waiters, granted []*Op
	for _, o := range k.passed {
		if _, ok := queued[o]; ok {
			waiters = append(waiters, o)
		}
	}
	for _, o := range k.ops {
		if _, ok := queued[o]; ok && (o.Outcome == Granted || o.Outcome == TimedOut) {
			waiters = append(waiters, o)
		}
		if o.Kind == Acquire && o.Outcome == Granted && !k.mayPassQueue(o, r, queued) {
			granted = append(granted, o)
		}
	}
	for _, w := range waiters {
		k.passedStamp(w, f, r, queued)
	}
	slices.SortStableFunc(waiters, func(a, b *Op) int { return cmp.Compare(queued[a], queued[b]) })
	slices.SortStableFunc(granted, func(a, b *Op) int { return cmp.Compare(k.arrival(a), k.arrival(b)) })
	var lastToken, longest *Op // among the waiters queued before the arrival of o
	for _, o := range granted {
		for len(waiters) > 0 && queued[waiters[0]] < k.arrival(o) {
			w := waiters[0]
			waiters = waiters[1:]
			switch {
			case w.Outcome == Granted && (lastToken == nil || lastToken.Token < w.Token):
				lastToken = w
			case w.Outcome == TimedOut && (longest == nil || r.waits(longest) < r.waits(w)):
				longest = w
			}
		}
		if lastToken != nil && o.Token < lastToken.Token {
			f.add(Fair, k.name, "%v overtook %v, which was queued", o, lastToken)
		}
		if longest != nil && o.Return < r.waits(longest) {
			f.add(Fair, k.name, "%v overtook %v, which was queued", o, longest)
		}
	}
}

// waits is until when a queued acquire keeps its place at least.
func (r *Rules) waits(o *Op) int64 { return min(o.Call+r.least(o.wait())-o.Early, o.cancelled()) }
