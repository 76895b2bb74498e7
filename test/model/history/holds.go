package history

import (
	"cmp"
	"slices"
	"sort"
)

// holdInterval is one grant of a key.
type holdInterval struct {
	grant *Op
	later laterReleases
	// freed is the earliest time at which an unanswered release, a disconnect, a repeat or the end
	// of a delay may have ended it.
	freed int64
	// released: the answer to a release says that it ended so.
	released bool
	// over is when its lease has surely ended, but for answered renewals.
	over int64
	// In every explanation it holds the key from the return of its grant until
	// sure, and does not any more from gone on.
	sure, gone int64
	// In every explanation it began at one of these instants.
	began Interval
}

// times are some spans, by From; each Until is the latest of this one and all
// before.
type times []Interval

func newTimes(spans []Interval) times {
	slices.SortFunc(spans, func(a, b Interval) int { return cmp.Compare(a.From, b.From) })
	for i := 1; i < len(spans); i++ {
		spans[i].Until = max(spans[i].Until, spans[i-1].Until)
	}
	return spans
}

// overlap reports whether one of them has an instant between from and until.
func (t times) overlap(from, until int64) bool {
	n := sort.Search(len(t), func(i int) bool { return t[i].From > until })
	return n > 0 && t[n-1].Until >= from
}

// latestBy returns the latest end of those that have begun by a time, or 0.
func (t times) latestBy(at int64) int64 {
	n := sort.Search(len(t), func(i int) bool { return t[i].From > at })
	if n == 0 {
		return 0
	}
	return t[n-1].Until
}

// enclose reports whether one of them began before o was sent, and ended after it was answered.
func (t times) enclose(o *Op) bool { return t.latestBy(o.Call-1) > o.Return }

// firstToReach returns the earliest begin of those that last until a time, or Never.
func (t times) firstToReach(at int64) int64 {
	i := sort.Search(len(t), func(i int) bool { return t[i].Until >= at })
	if i == len(t) {
		return Never
	}
	return t[i].From
}

// keyLog is everything about one key.
type keyLog struct {
	name   string
	ops    []*Op // answered, by call
	holds  []holdInterval
	place  map[uint64]int // in holds, by token
	ghosts times          // when an unanswered acquire may hold the key, or a redirected one keep it
	closed times          // the same, and the waiting periods: when the key may seem free and yet not be granted
	// when a waiting set may have it reserved
	reservers reservers
	sure      times // when it is surely held
	// free is from when on it was surely free, before each grant and after the last.
	free []int64
	// disorder is when a token of this key first went back or came again; 0: never.
	// Grants are ordered by token, so that makes correct answers before it look wrong,
	// and what relies on the order is dated no earlier.
	disorder int64

	inherited map[*Op]int64 // see firstCall
	promoted  map[*Op]bool  // see findPromoted
	stamps    *stampLog     // of the whole history
	shared    bool          // see shared.go
	rivals    []rival       // of a shared key, by call

	passed []*Op     // the acquires of pools that named this key, and were granted others
	jobs   []*jobLog // one for each holder ID
	jobOf  map[holder]*jobLog
	unseen []Interval // when a holder ID may have a grant that is not among holds
}

// byKey sorts a history into its keys, in the order of their names.
func byKey(ops []Op, r *Rules) []*keyLog {
	r.mustBeInOrder()
	logs := map[string]*keyLog{}
	var list []*keyLog
	stamps := newStampLog(ops)
	logOf := func(key string) *keyLog {
		if logs[key] == nil {
			logs[key] = &keyLog{name: key, place: map[uint64]int{}, stamps: stamps}
			list = append(list, logs[key])
		}
		return logs[key]
	}
	gone := map[int]int64{} // by connection
	for i := range ops {
		o := &ops[i]
		if o.Kind == Gone {
			if at, ok := gone[o.Conn]; !ok || o.Call < at {
				gone[o.Conn] = o.Call
			}
			continue
		}
		if o.Kind == Withdraw {
			continue // link has noted its effect
		}
		if o.Kind == AskTime {
			continue
		}
		for _, key := range o.Keys() {
			logOf(key).add(o)
		}
		if o.Kind == Acquire && len(o.named) > len(o.Got) {
			waiter := o.About(o.named)
			waiter.Outcome = Moved
			for _, key := range o.named {
				if !slices.Contains(o.Got, key) {
					logOf(key).addPassed(o, &waiter)
				}
			}
		}
	}
	slices.SortFunc(list, func(a, b *keyLog) int { return cmp.Compare(a.name, b.name) })
	for _, k := range list {
		k.findHolds(r, gone)
		k.findJobs(r)
		k.findDisorder()
		k.findSure()
		k.findBegan()
		k.findGhosts(r)
		slices.SortStableFunc(k.ops, func(a, b *Op) int { return cmp.Compare(a.Call, b.Call) })
		k.findInherited(r)
		k.findPromoted(r)
		k.findReservers(r)
		if k.shared {
			k.findRivals(r)
		}
		k.ops = slices.DeleteFunc(k.ops, func(o *Op) bool { return !o.known() })
		k.findFree(r)
	}
	return list
}

func (k *keyLog) add(o *Op) {
	if o.Holder != "" {
		k.addToJob(o)
	}
	if o.ByID() && !o.hasReceipt() {
		return // it is about no token
	}
	k.ops = append(k.ops, o)
	k.shared = k.shared || o.limit() > 1
}

// addPassed takes an acquire of a pool that was granted other keys. waiter is what it was at this key.
func (k *keyLog) addPassed(o, waiter *Op) {
	k.passed = append(k.passed, o)
	k.ops = append(k.ops, waiter)
}

func (k *keyLog) findHolds(r *Rules, gone map[int]int64) {
	delays := k.findLaterReleases(r)
	for _, o := range k.ops {
		if o.Kind != Acquire || o.Outcome != Granted {
			continue
		}
		t := holdInterval{grant: o, freed: Never, over: r.by(o.Return, o.lease()), sure: o.Call + r.least(o.lease()), gone: Never}
		t.later = cmp.Or(delays[o.Token], noLaterReleases)
		if at, ok := gone[o.Conn]; ok && r.ReleaseOnDisconnect && o.Holder == "" {
			t.freed = at
		}
		t.freed = min(t.freed, o.cancelled())
		if o.Holder == "" { // otherwise it may be pinned, which findJobs knows
			t.over = min(t.over, o.withdrawn())
		}
		t.freed, t.over = min(t.later.unlessDone(t.freed), t.later.end), max(t.over, t.later.over)
		k.holds = append(k.holds, t)
	}
	slices.SortFunc(k.holds, func(a, b holdInterval) int { return cmp.Compare(a.grant.Token, b.grant.Token) })
	later := int64(Never)
	for i := len(k.holds) - 1; i >= 0; i-- {
		t := &k.holds[i]
		k.place[t.grant.Token] = i
		t.gone = later
		if !k.shared {
			later = min(later, t.grant.Return)
		}
		t.sure = min(t.sure, t.freed)
	}
	for _, o := range k.ops {
		t := k.holdOf(o)
		if t == nil || o.Kind == Keep && o.Set == nil && t.grant.Set != nil {
			continue
		}
		switch {
		case o.releasesLater(): // it is in t.later
		case o.Outcome == Released:
			t.released = true
			t.sure, t.gone = min(t.sure, o.Call), min(t.gone, o.Return)
		case o.Kind == Release && o.mayHaveActed():
			t.freed = min(t.freed, o.Call)
			t.sure = min(t.sure, o.Call)
		case o.Kind == Keep && o.mayHaveActed():
			t.over = max(t.over, r.by(r.settled(o), o.lease()))
		}
	}
}

func (k *keyLog) findDisorder() {
	var times []int64
	higher := int64(Never) // when a higher token was first seen
	for i, t := range slices.Backward(k.holds) {
		if higher = min(higher, t.grant.Return); higher < t.grant.Call {
			times = append(times, t.grant.Return)
		}
		if i > 0 && k.holds[i-1].grant.Token == t.grant.Token {
			times = append(times, max(k.holds[i-1].grant.Return, t.grant.Return))
		}
	}
	if len(times) > 0 {
		k.disorder = slices.Min(times)
	}
}

// holdOf returns what a release or keep is about, nil if no grant of this key
// is known to have had that token.
func (k *keyLog) holdOf(o *Op) *holdInterval {
	if i, ok := k.place[o.Token]; ok && o.Kind != Acquire {
		return &k.holds[i]
	}
	return nil
}

func (k *keyLog) findGhosts(r *Rules) {
	ghosts := slices.Clone(k.unseen)
	for _, o := range k.ops {
		if o.Kind == Acquire && o.mayHaveActed() {
			ghosts = append(ghosts, Interval{o.Call, r.by(r.settled(o), o.lease())})
		} else if o.mayKeepKeys() {
			ghosts = append(ghosts, Interval{o.Call, r.settled(o)})
		}
	}
	k.closed = newTimes(slices.Concat(ghosts, r.Waiting))
	k.ghosts = newTimes(ghosts)
}

func (k *keyLog) findSure() {
	var sure []Interval
	for i := range k.holds {
		if t := &k.holds[i]; t.grant.Return+1 < t.sure {
			sure = append(sure, Interval{t.grant.Return + 1, t.sure - 1})
		}
	}
	k.sure = newTimes(sure)
}

// findBegan narrows down when the grants began: they did so one after the other,
// each when the one before had ended.
func (k *keyLog) findBegan() {
	free, next := int64(0), int64(Never)
	for i := range k.holds {
		t := &k.holds[i]
		t.began.From = max(free, t.grant.Call)
		free = max(t.began.From, t.sure)
	}
	for i := len(k.holds) - 1; i >= 0; i-- {
		t := &k.holds[i]
		next = min(next, t.grant.Return)
		t.began.Until = next
	}
}

// grantedWithin reports whether the key was surely granted to somebody between
// from and until.
func (k *keyLog) grantedWithin(from, until int64) bool {
	i := sort.Search(len(k.holds), func(i int) bool { return k.holds[i].began.From >= from })
	return i < len(k.holds) && k.holds[i].began.Until <= until
}
