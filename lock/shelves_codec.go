package lock

import (
	"errors"
	"math"
)

// The history of rules 4 in snapshots and in the digest. snapshot_codec.go lists the records.

// The flags in the record of an end.
const (
	endInTheWay = 1 << iota
	endHasHolderID
	endFlags = 1<<iota - 1
)

// In the record of a refusal, these share a byte with HowRefused. So a record that uses nothing of
// rules 5 has the bytes and the hash that it had before them.
const (
	refusedHasHolderID = 1 << 7
	refusedHasTake     = 1 << 6 // take:1 follows that byte
	refusedFlags       = refusedHasHolderID | refusedHasTake
)

// appendHistory appends all of the history but its records.
func (t *Table) appendHistory(b []byte) []byte {
	s, c := t.history.shelves, &t.history.calendar
	b = appendNumbers(append(b, recordHistory), s.lastNumber, uint64(c.leaderFrom))
	for i := range s.shelf {
		b = appendNumbers(b, uint64(s.shelf[i].lost))
	}
	b = append(b, byte(len(c.eras)))
	for _, e := range c.eras {
		b = appendNumbers(b, uint64(e.from), uint64(e.epoch))
	}
	return b
}

func (t *Table) historyDigest() uint64 {
	s := t.history.shelves
	if s == nil {
		return t.history.ring.digest
	}
	s.scratch = t.appendHistory(s.scratch[:0])
	return mixBytes(s.digest, s.scratch)
}

// openCursors begins a snapshot of the records, which lasts until s.cursors is nil again.
func (s *shelves) openCursors() []recordCursor[recordID] {
	s.cursors = new([shelfKinds]recordCursor[recordID])
	for i := range s.shelf {
		s.cursors[i] = recordCursor[recordID]{
			number: func(id recordID) uint64 { return s.At(id).number },
			links:  s.shelfLinks, encode: s.appendRecord, overlay: newOverlay(),
			bound: s.lastNumber, next: s.shelf[i].records.First, left: s.shelf[i].count,
		}
	}
	return s.cursors[:]
}

func (s *shelves) appendRecord(b []byte, id recordID) []byte {
	r := s.At(id)
	return appendNumbers(r.appendTo(b), r.number, uint64(r.lost), r.inTheWayUpTo)
}

func (e *End) appendTo(b []byte) []byte {
	b = appendNumbers(append(b, recordHold), e.ID, e.Token, e.Owner, uint64(e.Granted), uint64(e.Deadline), uint64(e.Ended),
		uint64(e.GrantedUnixNanos), uint64(e.UnixNanos), uint64(e.Waiters), uint64(e.Waited))
	var flags byte
	if e.InTheWay {
		flags |= endInTheWay
	}
	if e.HasHolderID {
		flags |= endHasHolderID
	}
	return appendText(appendIdentity(append(b, byte(e.Reason), flags), e.Identity), e.Key)
}

func (r *recordReader) hold() *End {
	e := &End{
		ID: r.uint64(), Token: r.uint64(), Owner: r.uint64(), Granted: r.time(), Deadline: r.time(), Ended: r.time(),
		GrantedUnixNanos: int64(r.uint64()), UnixNanos: int64(r.uint64()), Waiters: r.count(), Waited: r.time(),
		Reason: EndReason(r.uint8()),
	}
	flags := r.uint8()
	e.InTheWay = flags&endInTheWay != 0
	e.HasHolderID = flags&endHasHolderID != 0
	e.Identity = r.identity()
	e.Key = string(r.keys(1).first)
	r.require(e.Reason >= EndReleased && e.Reason <= EndReplaced && flags&^endFlags == 0)
	return e
}

func (r *Refused) appendTo(b []byte) []byte {
	b = appendNumbers(append(b, recordRefused), r.ID, r.Count, uint64(r.Asked), uint64(r.Ended), uint64(r.AskedUnixNanos),
		uint64(r.UnixNanos), uint64(r.Waited))
	b = appendText(appendIdentity(r.appendHow(b), r.Identity), r.Key)
	b = appendNumbers(b, uint64(r.Holders), r.Token, uint64(r.Since), uint64(r.SinceUnixNanos))
	return appendText(appendIdentity(append(b, byte(r.Reason)), r.By), r.OtherKey)
}

func (r *Refused) appendHow(b []byte) []byte {
	how := byte(r.How)
	if r.HasHolderID {
		how |= refusedHasHolderID
	}
	if r.Take == 0 {
		return append(b, how)
	}
	return append(b, how|refusedHasTake, byte(r.Take))
}

// how reads what appendHow has written.
func (r *recordReader) how(e *Refused) {
	how := r.uint8()
	e.How = HowRefused(how &^ refusedFlags)
	e.HasHolderID = how&refusedHasHolderID != 0
	if how&refusedHasTake != 0 {
		e.Take = int(r.uint8())
		r.require(e.Take >= 1 && e.Take <= SetMax)
	}
}

func (r *recordReader) refused() *Refused {
	e := &Refused{
		ID: r.uint64(), Count: r.uint64(), Asked: r.time(), Ended: r.time(), AskedUnixNanos: int64(r.uint64()),
		UnixNanos: int64(r.uint64()), Waited: r.time(),
	}
	r.how(e)
	e.Identity = r.identity()
	e.Key = string(r.keys(1).first)
	e.Way = Way{
		Holders: r.count(), Token: r.uint64(), Since: r.time(), SinceUnixNanos: int64(r.uint64()),
		Reason: RefusalReason(r.uint8()), By: r.identity(), OtherKey: string(r.text()),
	}
	r.require(e.How >= TriedOnce && e.How <= TooManyRequests && e.Reason <= RefusedWaitingPeriod && len(e.OtherKey) <= KeyMax)
	return e
}

func (e *End) needsRules5() bool     { return e.HasHolderID }
func (r *Refused) needsRules5() bool { return r.HasHolderID || r.Take != 0 }

// count reads a number of holders or waiters.
func (r *recordReader) count() int {
	n := r.uint64()
	r.require(n <= math.MaxInt32)
	return int(n)
}

func (r *Restorer) addHistory() error {
	in, s, c := &r.in, r.table.history.shelves, &r.table.history.calendar
	in.require(s.Len() == 0 && len(c.eras) == 0)
	s.lastNumber, c.leaderFrom = in.uint64(), in.time()
	for i := range s.shelf {
		s.shelf[i].lost = in.time()
	}
	for i := range int(in.uint8()) {
		c.eras = append(c.eras, era{in.time(), int64(in.uint64())})
		in.require(i < erasMax && (i == 0 || c.eras[i-1].from < c.eras[i].from))
	}
	if in.broken {
		return errors.New("lock: snapshot with a broken beginning of its history")
	}
	return nil
}

func (r *Restorer) addShelved(e fact) error {
	in, h := &r.in, &r.table.history
	shelved := record{fact: e, number: in.uint64(), lost: in.time(), inTheWayUpTo: in.uint64()}
	sh := &h.shelves.shelf[e.shelf()]
	_, _, ended := e.about()
	in.require(sh.count == 0 || h.shelves.At(sh.records.Last).number < shelved.number)
	in.require(!e.needsRules5() || r.table.hasJobs())
	in.require(shelved.number <= h.shelves.lastNumber && ended <= r.table.now && sh.bytes+e.bytes() <= e.shelf().bytesMax())
	if in.broken {
		return errors.New("lock: snapshot with a broken record of history")
	}
	h.shelves.insert(&shelved)
	h.inTheWayUpTo = max(h.inTheWayUpTo, shelved.inTheWayUpTo)
	return nil
}
