package lock

import "strings"

// Refused records that a client did not get a key: once, or many times in a row.
type Refused struct {
	ID  uint64 // see End
	Key string
	// Identity is that of the first time. The others may have had another port, and another
	// number after "pid" in the note.
	Identity
	How          HowRefused
	HasHolderID  bool
	Take         int // how many keys it wanted of a pool; otherwise 0
	Count        uint64
	Asked, Ended Time // when it first asked, and when it last went without the key
	// The same by the wall clock; see End.
	AskedUnixNanos, UnixNanos int64
	Waited                    Time // the longest wait, including any time without a leader
	Way                            // the last time
}

// Way is what was in the way of an acquire at one of its keys. It is zero if nothing was.
type Way struct {
	Reason   RefusalReason // 0 if this key was to be had
	OtherKey string        // then: the first key of its set that was not
	Holders  int

	// By is the oldest holder or, for RefusedReserved, the waiter in front, which has no token.
	By             Identity
	Token          uint64
	Since          Time // its grant, or the beginning of its wait
	SinceUnixNanos int64
}

// HowRefused says how an acquire came to end without its keys. Snapshots contain it.
type HowRefused uint8

const (
	TriedOnce       HowRefused = iota + 1
	WaitRanOut                 // also for a detached waiter
	Cancelled                  // by a withdrawal
	ClientLeft                 // its connection ended
	NotResumed                 // after a change of leader
	QueueFull                  // Busy, for the cap on one key's waiters
	TooManyWaiters             // Busy, for the cap on all waiters
	TooManyKeys                // Busy, for the key cap
	NoTokenLeft                // Busy
	TooManyRequests            // Busy from an edge; see AppendRejection
)

// String returns the word that people are shown.
func (h HowRefused) String() string {
	return [...]string{
		"", "refused", "timed out", "cancelled", "disconnected", "leader changed",
		"queue full", "too many waiters", "too many keys", "no token left", "too many requests",
	}[h]
}

// Refusals is like History, for refusals. The newest is the one that was last repeated.
func (t *Table) Refusals(key string, f func(*Refused) bool) {
	if s := t.history.shelves; s != nil {
		s.newestFirst(key, []shelfKind{refusalShelf}, func(e fact) bool { return f(e.(*Refused)) })
	}
}

// loser is an acquire that goes without its keys.
type loser struct {
	Identity
	how         HowRefused
	since       Time
	limit       limit
	takes       int
	hasHolderID bool
}

// lostKey is one of the keys that a loser has named.
type lostKey struct {
	name    []byte
	blocked keyID // 0 unless the key is in its way
}

// recordAttempt records an acquire that neither gets its keys nor waits.
func (t *Table) recordAttempt(a *attempt, how HowRefused) {
	if !t.bounded() {
		return
	}
	who := t.profiles.senderOf(a.conn).with(string(a.note()))
	l := loser{Identity: who, how: how, since: a.rank.Since, limit: a.limit, takes: a.takes(), hasHolderID: a.hasHolder}
	keys := make([]lostKey, 0, SetMax)
	for i, key := range a.found() {
		lost := lostKey{name: a.keys.at(i)}
		if a.access[i] == blocked {
			lost.blocked = key
		}
		keys = append(keys, lost)
	}
	t.recordLoser(&l, keys)
}

// whichCap returns the cap that has kept an acquire from being granted or from waiting.
func (t *Table) whichCap(a *attempt) HowRefused {
	switch {
	case a.available && t.TokensLeft() == 0:
		return NoTokenLeft
	case a.available || t.fitsWaiterCaps(a):
		return TooManyKeys
	case t.anyQueueFull(a):
		return QueueFull
	}
	return TooManyWaiters
}

// recordRejection records an acquire that an edge has answered without asking the table.
func (t *Table) recordRejection(c *command) {
	a := t.newAttempt(c) // it is not assessed, so no key is in its way
	t.recordAttempt(&a, TooManyRequests)
}

// recordWaiter records a waiter that is about to leave without its keys.
func (t *Table) recordWaiter(id waiterID, how HowRefused) {
	if !t.bounded() {
		return
	}
	w := t.waiters.At(id)
	p := t.profiles.At(w.profile)
	l := loser{Identity: t.waiterIdentity(w), how: how, since: t.waitingSince(w), limit: p.limit, takes: p.takes(), hasHolderID: p.hasHolder}
	keys := make([]lostKey, 0, SetMax)
	for _, key := range t.waiterKeys(w, new(keyBuffer)) {
		lost := lostKey{name: t.keys.Bytes(key)}
		if !t.hasRoom(key, p.limit) || t.attached(w) && t.first(key) != id {
			lost.blocked = key
		}
		keys = append(keys, lost)
	}
	t.recordLoser(&l, keys)
}

func (t *Table) whyDismissed(id waiterID) HowRefused {
	switch {
	case t.overdue(id):
		return WaitRanOut
	case t.attached(t.waiters.At(id)):
		return Cancelled
	}
	return NotResumed
}

// recordLoser adds a record at each key, since an operator may ask about any key of a set.
func (t *Table) recordLoser(l *loser, keys []lostKey) {
	r := Refused{
		Identity: l.Identity, How: l.how, Count: 1, Asked: l.since, Ended: t.now, Waited: t.now - l.since,
		AskedUnixNanos: t.Date(l.since), HasHolderID: l.hasHolderID, Take: listedTake(l.takes, len(keys)),
	}
	if epoch := t.history.epoch; epoch != 0 {
		r.UnixNanos = epoch + int64(t.now)
		if l.since == t.now {
			r.AskedUnixNanos = r.UnixNanos
		}
		r.Waited = max(r.Waited, Time(max(0, r.UnixNanos-r.AskedUnixNanos)))
	}
	otherKey := ""
	for i := 0; i < len(keys) && len(keys) > 1 && otherKey == ""; i++ {
		if keys[i].blocked != 0 {
			otherKey = string(keys[i].name)
		}
	}
	for _, key := range keys {
		var newestHolder uint64
		switch {
		case t.inWaitingPeriod():
			r.Way = Way{Reason: RefusedWaitingPeriod}
		case key.blocked == 0:
			r.Way = Way{OtherKey: otherKey}
		default:
			r.Way, newestHolder = t.wayAt(key.blocked, l.limit)
		}
		t.shelveRefusal(key.name, &r, newestHolder)
	}
}

// wayAt describes a key that an acquire can't have, and returns the highest token that holds it.
func (t *Table) wayAt(key keyID, l limit) (way Way, newestHolder uint64) {
	oldest := t.keys.At(key).holder
	if s := t.sharersOf(key); s != nil {
		_, oldest, _ = s.byToken.Min()
		newestHolder, _, _ = s.byToken.Max()
	} else if oldest != 0 {
		newestHolder = t.grants.At(oldest).token()
	}
	if t.hasRoom(key, l) {
		w := t.waiters.At(t.first(key))
		way = Way{Reason: RefusedReserved, By: t.waiterIdentity(w), Since: t.waitingSince(w)}
	} else {
		g := t.grants.At(oldest)
		way = Way{Reason: RefusedHeld, By: t.grantIdentity(oldest), Token: g.token(), Since: g.granted}
		if t.done(oldest) {
			way.Reason = RefusedDone
		}
	}
	way.Holders, way.SinceUnixNanos = t.holderCount(key), t.Date(way.Since)
	return way, newestHolder
}

// shelveRefusal counts r in the client's last record at key, or else keeps a copy of it.
func (t *Table) shelveRefusal(key []byte, r *Refused, newestHolder uint64) {
	h, s := &t.history, t.history.shelves
	h.inTheWayUpTo = max(h.inTheWayUpTo, newestHolder)
	story := s.shelf[refusalShelf].stories.byName[string(key)]
	if id := s.lastRefusals[askerOf(story, r)]; id != 0 && r.repeats(s.At(id).fact.(*Refused)) {
		s.rewrite(id, newestHolder, func(e fact) {
			last := e.(*Refused)
			last.Count++
			last.Ended, last.UnixNanos, last.Waited, last.Way = r.Ended, r.UnixNanos, max(last.Waited, r.Waited), r.Way
		})
	} else {
		h.total++
		kept := *r
		kept.ID, kept.Key = h.total, string(key)
		s.add(&kept, newestHolder)
	}
	s.trim(refusalShelf, t.now)
}

// repeats reports whether r goes on where the same client's last record ends.
func (r *Refused) repeats(last *Refused) bool {
	soon := r.Asked <= last.Ended+repeatWithin && r.AskedUnixNanos <= last.UnixNanos+int64(repeatWithin)
	return soon || r.Token != 0 && r.Token == last.Token
}

// asker is what the refusals in one record have in common. A script that polls has a new port
// and, in the notes of our clients, a new process ID each time.
//
// Equal askers must have the same likeness. Then their records are dropped in order, and a restored
// table finds the same last one.
type asker struct {
	story                     *story
	host, secretName          string
	noteBeforePID, noteBehind string
	how                       HowRefused
	hasHolderID               bool
	take                      uint8
}

func askerOf(s *story, r *Refused) asker {
	_, fromPID, _ := strings.Cut(r.Note, " pid ")
	before, behind := r.Note[:len(r.Note)-len(fromPID)], strings.TrimLeft(fromPID, "0123456789")
	return asker{s, hostOf(r.Address), r.SecretName, before, behind, r.How, r.HasHolderID, uint8(r.Take)}
}

// hostOf returns an address without its port. An IPv6 address has a port only behind brackets.
func hostOf(address string) string {
	i := strings.LastIndexByte(address, ':')
	if i > 0 && (address[i-1] == ']' || strings.IndexByte(address, ':') == i) {
		return address[:i]
	}
	return address
}
