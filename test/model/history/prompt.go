package history

import "sort"

// idle finds a key that, in a calm interval, stays free for longer than Slack while an acquire
// wants it.
func (k *keyLog) idle(f *findings, r *Rules) {
	waiters := k.waiters(r)
	for i, from := range k.free {
		until := int64(Never) // nobody can have got it before
		if i < len(k.holds) {
			next := k.holds[i].grant
			until = next.Call
			asked := max(from, next.Call)
			due := r.by(asked, 0)
			if due < next.Return && !k.excused(next, asked, due) {
				f.add(Prompt, k.name, "the key was free, but not granted at once: %v", next)
			}
		}
		if w := waiters.starved(r, k, from, until); w != nil {
			f.add(Prompt, k.name, "the key was free since %.6fs, but not granted to %v", float64(from)/1e9, w)
		}
	}
}

// excused reports whether o may have had to wait for a key that seems free: an unanswered
// acquire may hold it, a set may reserve it, a waiting period may go on, or o needs other keys too.
func (k *keyLog) excused(o *Op, from, until int64) bool {
	return o.takes() > 1 || k.closed.overlap(from, until) || k.reservers.overlap(&Op{Call: from, Return: until})
}

// findFree finds for each grant from when on the key was surely free, until that
// grant; and for the last grant from when on it was free again.
func (k *keyLog) findFree(r *Rules) {
	lapsed := make([]int64, len(k.holds)) // its lease
	ended := make([]int64, len(k.holds))  // as an answer says
	for i := range k.holds {
		lapsed[i], ended[i] = k.holds[i].over, Never
	}
	for _, o := range k.ops {
		i, ok := k.place[o.Token]
		switch {
		case !ok || o.Kind == Acquire:
		case o.Set == nil && k.holds[i].grant.Set != nil && o.Outcome == NotHeld: // one key of a set
		case o.Outcome == Kept:
			lapsed[i] = max(lapsed[i], r.by(o.Return, o.lease()))
		case o.Outcome == Released && o.releasesLater():
			ended[i] = min(ended[i], k.holds[i].later.over)
		case k.holds[i].later.mayExplain(o):
		case o.Outcome == Released, o.Outcome == NotHeld && o.Call > k.holds[i].grant.Return:
			ended[i] = min(ended[i], o.Return)
		}
	}
	k.free = make([]int64, 1, len(k.holds)+1)
	began := int64(0) // so that the free times do not overlap in a wrong history either
	for i := range k.holds {
		began = max(began, k.holds[i].grant.Call)
		k.free = append(k.free, max(began, min(lapsed[i], ended[i])))
	}
}

// waiterList is the acquires of a key that were granted or timed out, by call.
type waiterList struct {
	ops     []*Op
	until   []int64 // each was not answered before
	longest []int   // of this one and all before it, the one that was open last
}

func (k *keyLog) waiters(r *Rules) *waiterList {
	c := &waiterList{}
	for _, o := range k.ops {
		if o.Outcome != Granted && o.Outcome != TimedOut || r.mayBlock(o) || o.takes() > 1 {
			continue
		}
		n := len(c.ops)
		until, longest := o.Return, n
		if o.Outcome == TimedOut {
			until = min(until, r.waits(o))
		}
		if n > 0 && c.until[c.longest[n-1]] > until {
			longest = c.longest[n-1]
		}
		c.ops, c.until, c.longest = append(c.ops, o), append(c.until, until), append(c.longest, longest)
	}
	return c
}

// starved returns an acquire that was open for longer than Slack while the key
// was free, which it was between from and until; nil if there is none.
func (c *waiterList) starved(r *Rules, k *keyLog, from, until int64) *Op {
	if from >= until {
		return nil
	}
	starves := func(i int) bool {
		asked := max(from, c.ops[i].Call)
		due := r.by(asked, 0)
		return due < min(until, c.until[i]) && !k.excused(c.ops[i], asked, due)
	}
	first := sort.Search(len(c.ops), func(i int) bool { return c.ops[i].Call > from })
	if first > 0 && starves(c.longest[first-1]) {
		return c.ops[c.longest[first-1]]
	}
	for i := first; i < len(c.ops) && c.ops[i].Call < until; i++ {
		if starves(i) {
			return c.ops[i]
		}
	}
	return nil
}
