package lock

import (
	"bytes"
	"cmp"

	"ticketing/lock/internal/container"
)

// Snapshot is a view of the table as it was when the snapshot began. It is read in chunks
// while the table goes on changing.
//
// The small parts of the state are encoded at the beginning. The history follows shelf by
// shelf, then grants by token and waiters by arrival. These lists grow only at their ends, so a cursor
// can walk them; a record that changes before the cursor reaches it is first saved in an overlay.
type Snapshot struct {
	table    *Table
	preamble [][]byte // records not yet handed out
	history  []recordCursor[recordID]
	grants   recordCursor[grantID]
	waiters  recordCursor[waiterID]
}

// Snapshot begins a snapshot of the table as it is now. There is at most one
// at a time: it ends with its last chunk, or by Close.
func (t *Table) Snapshot() *Snapshot {
	if t.snapshot != nil {
		panic("BUG: lock: a second snapshot at a time")
	}
	s := &Snapshot{table: t, preamble: t.preamble()}
	bindings := t.bindings // unbindAll may replace t.bindings while the snapshot is read
	appendGrant := func(b []byte, id grantID) []byte { return t.appendGrant(b, id, bindings.connOf(id)) }
	s.grants = recordCursor[grantID]{
		number: func(id grantID) uint64 { return t.grants.At(id).token() },
		links:  t.grants.links, encode: appendGrant, overlay: newOverlay(),
		bound: t.grants.lastToken, next: t.grants.byToken.First, left: t.grants.Len(),
	}
	s.waiters = recordCursor[waiterID]{
		number: func(id waiterID) uint64 { return t.waiters.At(id).arrival() },
		links:  t.waiters.allLinks, encode: t.appendWaiter, overlay: newOverlay(),
		bound: t.waiters.arrivals, next: t.waiters.all.First, left: t.waiters.Len(),
	}
	if t.bounded() {
		s.history = t.history.shelves.openCursors()
	}
	t.snapshot = s
	return s
}

// Next returns the next chunk, which the caller may keep, and whether it was
// the last. A chunk ends with the first record that reaches max bytes, so it
// exceeds max by less than one record. Chunks are a function of the state at
// the beginning and of max alone, whatever happened meanwhile.
func (s *Snapshot) Next(max int) (chunk []byte, last bool) {
	if s.table == nil {
		panic("BUG: lock: Next of a snapshot that has ended")
	}
	const usualRecordBytes = 256 // few are longer, and the chunk then grows
	chunk = make([]byte, 0, min(max, s.recordsLeft()*usualRecordBytes)+min(max, recordMax))
	for ; len(s.preamble) > 0 && len(chunk) < max; s.preamble = s.preamble[1:] {
		chunk = append(chunk, s.preamble[0]...)
	}
	for i := range s.history {
		chunk = s.history[i].fill(chunk, max)
	}
	chunk = s.grants.fill(chunk, max)
	chunk = s.waiters.fill(chunk, max)
	last = s.recordsLeft() == 0
	if last {
		s.Close()
	}
	return chunk, last
}

func (s *Snapshot) recordsLeft() int {
	n := len(s.preamble) + s.grants.left + s.waiters.left
	for i := range s.history {
		n += s.history[i].left
	}
	return n
}

// Close ends a snapshot that is not wanted any more. It may be called again.
func (s *Snapshot) Close() {
	if s.table != nil {
		if s.history != nil {
			s.table.history.shelves.cursors = nil
		}
		s.table.snapshot = nil
		*s = Snapshot{}
	}
}

// recordCursor hands out the records of one list as they were at the beginning.
type recordCursor[I ~uint32] struct {
	number func(I) uint64 // rises along the list
	links  func(I) *container.Links[I]
	encode func([]byte, I) []byte

	bound   uint64 // records with higher numbers came later
	next    I      // all before it are handed out or saved; 0: all are
	left    int    // records not handed out
	overlay *snapshotOverlay
	scratch []byte
}

// snapshotOverlay holds encoded records by number.
type snapshotOverlay = container.Tree[uint64, []byte]

func newOverlay() *snapshotOverlay { return container.NewTree[uint64, []byte](cmp.Compare[uint64]) }

// fill appends records to chunk until it has max bytes or none is left.
func (c *recordCursor[I]) fill(chunk []byte, max int) []byte {
	for ; c.left > 0 && len(chunk) < max; c.left-- {
		number, record, saved := c.overlay.Min()
		if !saved || c.next != 0 && c.number(c.next) < number {
			chunk = c.encode(chunk, c.next)
			c.advance()
			continue
		}
		if c.next != 0 && c.number(c.next) == number {
			c.advance()
		}
		chunk = append(chunk, record...)
		c.overlay.DeleteMin()
	}
	return chunk
}

func (c *recordCursor[I]) advance() {
	c.next = c.links(c.next).Next
	if c.next != 0 && c.number(c.next) > c.bound {
		c.next = 0
	}
}

// willChange saves a record that is still to come. The cursor does not stay on it, since
// it may be about to leave the list.
func (c *recordCursor[I]) willChange(id I) {
	number := c.number(id)
	if c.next == 0 || number < c.number(c.next) || number > c.bound {
		return
	}
	if !c.overlay.Has(number) {
		c.scratch = c.encode(c.scratch[:0], id)
		c.overlay.ReplaceOrInsert(number, bytes.Clone(c.scratch))
	}
	if id == c.next {
		c.advance()
	}
}
