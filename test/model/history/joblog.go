package history

import "slices"

// The checks of a key follow its tokens. A token with a holder ID can end early, since another process may
// enter again, and it can last longer, since another may renew it. The ID can also hold the key with a token that
// no answer to an acquire has shown. This file widens the bounds of those checks accordingly, and
// promises.go checks what the ID itself is promised.

// jobLog is what one holder ID has to do with one key.
type jobLog struct {
	ops []*Op // with that ID or one of its tokens, answered or not

	// These are the requests without an answer: from their call until they can no longer take effect,
	// and until the lease that they ask for is over.
	lostAcquires times
	lostRenewals times // by ID
	// lostLimit is the highest limit of those acquires.
	lostLimit int
	// pinned are the tokens that a receipt has shown as pinned.
	pinned map[uint64]bool
}

func (k *keyLog) addToJob(o *Op) {
	j := k.jobOf[o.holder()]
	if j == nil {
		if k.jobOf == nil {
			k.jobOf = map[holder]*jobLog{}
		}
		j = &jobLog{pinned: map[uint64]bool{}}
		k.jobOf[o.holder()] = j
		k.jobs = append(k.jobs, j)
	}
	j.ops = append(j.ops, o)
}

// findJobs adjusts the holds that findHolds has found, and finds the grants that may have gone unseen.
func (k *keyLog) findJobs(r *Rules) {
	for _, j := range k.jobs {
		j.sumUp(r)
		k.findUnseen(j, r)
	}
	enteredAgain := map[holder]int64{} // the earliest call among the later grants that did
	for i := range slices.Backward(k.holds) {
		t := &k.holds[i]
		if t.grant.Holder == "" {
			continue
		}
		id := t.grant.holder()
		next, ok := enteredAgain[id]
		if !ok {
			next = Never
		}
		k.jobOf[id].widen(t, next)
		if t.grant.Pinned {
			enteredAgain[id] = min(next, t.grant.Call)
		}
	}
}

func (j *jobLog) sumUp(r *Rules) {
	var acquires, renewals []Interval
	for _, o := range j.ops {
		switch {
		case o.Pinned:
			j.pinned[o.Token] = true
		case o.Kind == Acquire && o.mayHaveActed():
			acquires = append(acquires, Interval{o.Call, r.settled(o)})
			j.lostLimit = max(j.lostLimit, o.limit())
		case o.Kind == KeepByID && o.mayHaveActed():
			renewals = append(renewals, Interval{o.Call, r.by(r.settled(o), o.lease())})
		}
	}
	j.lostAcquires = newTimes(acquires)
	j.lostRenewals = newTimes(renewals)
}

// widen adjusts a hold of this ID. enteredAgain is when an answered acquire may have replaced it, or Never.
func (j *jobLog) widen(t *holdInterval, enteredAgain int64) {
	replaced := min(enteredAgain, j.lostAcquires.firstToReach(t.grant.Call))
	t.freed = min(t.freed, t.later.unlessDone(replaced))
	t.sure = min(t.sure, t.freed)

	t.over = max(t.over, j.lostRenewals.latestBy(t.gone))
	withdrawn := t.grant.withdrawn()
	if mayBePinned := j.pinned[t.grant.Token] || j.lostRenewals.overlap(t.grant.Call, withdrawn); !mayBePinned {
		t.over = max(min(t.over, withdrawn), t.later.over)
	}
}

// findUnseen finds when the ID may hold the key with a token that no acquire was answered with.
func (k *keyLog) findUnseen(j *jobLog, r *Rules) {
	var leases []Interval // of all requests that may have set a deadline
	for _, o := range j.ops {
		length := o.lease() + o.delay()
		succeeded := o.Outcome == Granted || o.Outcome == Kept || o.Outcome == Released
		if length == 0 || !succeeded && !o.mayHaveActed() {
			continue
		}
		lease := Interval{o.Call, r.by(r.decided(o), length)}
		leases = append(leases, lease)
		if _, seen := k.place[o.Token]; !seen && o.Kind != Acquire {
			k.unseen = append(k.unseen, lease)
		}
	}
	deadlines := newTimes(leases)
	for _, o := range j.ops {
		if o.Kind == Acquire && o.mayHaveActed() { // if it has entered again, it has kept the later deadline
			k.unseen = append(k.unseen, Interval{o.Call, deadlines.latestBy(r.settled(o))})
		}
	}
}
