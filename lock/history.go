package lock

// The history tells how notable holds ended and, from rules 4 on, who was refused. Rules 3 keep
// it in a ring (ring.go), and rules 4 on shelves (shelves.go). It decides nothing.

// EndReason says how a grant ended. Snapshots contain it.
type EndReason uint8

const (
	EndReleased     EndReason = iota + 1 // by a client, at once or with a delay
	EndExpired                           // by an Expire, or by an acquire in a standalone server
	EndForced                            // by an operator
	EndGivenBack                         // undelivered or withdrawn
	EndDisconnected                      // see Settings.ReleaseOnDisconnect
	EndReplaced                          // by a repeat of its request, or by its holder entering again
)

// String returns the reason as shown to people.
func (r EndReason) String() string {
	return [...]string{"", "released", "expired", "forced", "given back", "disconnected", "replaced"}[r]
}

// End is the notable end of a grant, at one of its keys. Its times by the wall clock are 0 if the
// leader had not given that clock yet; Table.Date may know them later.
type End struct {
	ID           uint64 // counts the ends and refusals that were ever recorded, from 1
	Key          string
	Token, Owner uint64
	Identity
	Reason                   EndReason
	InTheWay                 bool // somebody was refused at Key because of this hold
	HasHolderID              bool // a done grant had none any more
	Granted, Deadline, Ended Time
	GrantedUnixNanos         int64
	UnixNanos                int64 // Ended by the wall clock
	Waiters                  int   // in the key's queue
	Waited                   Time  // by the first of them
}

// notableAfter is how long a grant must have been held or waited for to be notable.
const notableAfter = second

type history struct {
	total    uint64 // records ever added
	epoch    int64  // the wall clock at log time 0, as this leader has it; 0 if unknown
	ring     ring
	shelves  *shelves // nil before rules 4
	calendar calendar // empty before rules 4

	// inTheWayUpTo is at least the highest token that a record of a refusal has in its way. It
	// spares later grants a look at the shelves, and is not replicated.
	inTheWayUpTo uint64
}

// shelveHistory moves the history from the ring to the shelves, if rules 4 have just become active.
func (t *Table) shelveHistory() {
	h := &t.history
	if !t.bounded() || h.shelves != nil {
		return
	}
	h.shelves = newShelves(t.now)
	if h.epoch != 0 {
		h.calendar.set(t.now, h.epoch)
	}
	for i := range h.ring.records {
		end := h.ring.at(i).listed()
		t.shelveEnd(&end)
	}
	h.ring = ring{}
}

// notable reports whether the end of a grant goes into the history: it was forced or overran its
// lease, it was held or waited for longer than notableAfter, or it turned somebody away. Recording
// every end would cost each uncontended lock time, and tell nobody anything.
func (t *Table) notable(g *grant, keys []keyID, reason EndReason, ended Time) bool {
	if !t.extended() {
		return false
	}
	for _, key := range keys {
		if t.Waiters() > 0 && t.keys.At(key).details != 0 && t.longestWait(key) > notableAfter {
			return true
		}
		if g.token() <= t.history.inTheWayUpTo && t.wasInTheWay(g, key) {
			return true
		}
	}
	overran := t.now >= g.deadline() && !t.profiles.At(g.profile).done
	return reason == EndForced || overran || ended-g.granted > notableAfter
}

// wasInTheWay reports whether a grant held key when somebody was refused there. Tokens only rise,
// so that needs no mark on the grant, of which a key may have thousands.
func (t *Table) wasInTheWay(g *grant, key keyID) bool {
	s := t.history.shelves
	story := s.shelf[refusalShelf].stories.byName[string(t.keys.Bytes(key))]
	return story != nil && g.token() <= s.At(story.records.Last).inTheWayUpTo
}

// longestWait is how long the front waiter of key has waited.
func (t *Table) longestWait(key keyID) Time {
	if id := t.front(key); id != 0 {
		return t.now - t.waitingSince(t.waiters.At(id))
	}
	return 0
}

// waitingSince is now for a waiter from before rules 3: snapshots do not say when that began to
// wait, so replicas would disagree.
func (t *Table) waitingSince(w *waiter) Time {
	if t.profiles.At(w.profile).origin == fromBaseRules {
		return t.now
	}
	return w.since
}

func (t *Table) recordEnd(id grantID, keys []keyID, reason EndReason, ended Time) {
	g := t.grants.At(id)
	h, p := &t.history, t.profiles.At(g.profile)
	end := End{
		Token: g.token(), Owner: g.owner, Identity: t.grantIdentity(id), Reason: reason,
		Granted: g.granted, Deadline: g.deadline(), Ended: ended, HasHolderID: p.hasHolder,
	}
	if h.epoch != 0 {
		end.UnixNanos = h.epoch + int64(ended)
	}
	for _, key := range keys {
		h.total++
		end.ID, end.Waiters, end.Waited = h.total, t.queueLen(key), t.longestWait(key)
		if h.shelves == nil {
			h.ring.add(&end, t.keys.Bytes(key), p.origin)
			continue
		}
		kept := end
		kept.Key, kept.Owner = string(t.keys.Bytes(key)), publicOwner(g.owner, p.origin)
		kept.InTheWay, kept.GrantedUnixNanos = t.wasInTheWay(g, key), t.Date(g.granted)
		t.shelveEnd(&kept)
	}
}

func (t *Table) shelveEnd(e *End) {
	t.history.shelves.add(e, 0)
	t.history.shelves.trim(e.shelf(), t.now)
}

// History calls f for the notable ends of key, or of all keys if it is empty, the newest
// first, until f returns false. f must change neither the table nor its argument.
func (t *Table) History(key string, f func(*End) bool) {
	if s := t.history.shelves; s != nil {
		s.newestFirst(key, holdShelves, func(e fact) bool { return f(e.(*End)) })
		return
	}
	ring := &t.history.ring
	for i := len(ring.records) - 1; i >= 0; i-- {
		if r := ring.at(i); key == "" || key == string(r.key) {
			if end := r.listed(); !f(&end) {
				return
			}
		}
	}
}

// Reach says how far back the history is complete. Of each kind, no record that ended after that
// time has been dropped. Older ones may remain.
type Reach struct {
	Refusals, HoldsInTheWay Time // known only from rules 4 on
	Holds                   Time // all that are notable
}

// Reach returns how far back the history of key reaches or, if that is empty, the history of
// all keys that match.
func (t *Table) Reach(key string, match func(key string) bool) Reach {
	h := &t.history
	if h.shelves == nil {
		if len(h.ring.records) == 0 {
			return Reach{Holds: t.now}
		}
		return Reach{Holds: h.ring.at(0).Ended}
	}
	lost := func(kind shelfKind) Time { return h.shelves.lost(kind, key, match) }
	r := Reach{Refusals: lost(refusalShelf)}
	// A hold is known to have been in the way only while the refusal is remembered.
	r.HoldsInTheWay = max(lost(inTheWayShelf), r.Refusals)
	r.Holds = max(r.HoldsInTheWay, lost(lateShelf), lost(longShelf))
	return r
}
