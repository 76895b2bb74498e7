package logsim

import (
	"fmt"
	"slices"

	"ticketing/consensus"
)

// Disk is what a store does with writes, in memory: it keeps them in order,
// makes a prefix durable, and loses the rest in a crash. It panics on a write
// that breaks the rules of Write.
type Disk struct {
	seq     uint64 // of the newest write of this process
	Waiting []consensus.Write
	State   Stored
}

// Stored is what survives a crash.
type Stored struct {
	Promised   consensus.Ballot
	commit     consensus.Slot
	Membership []byte
	Snapshot   *consensus.SnapshotMeta
	Entries    []consensus.Entry
	Chunks     map[consensus.ChunkRead][]byte
}

func (s *Stored) First() consensus.Slot {
	if s.Snapshot == nil {
		return 1
	}
	return s.Snapshot.Slot + 1
}

func (s *Stored) last() consensus.Slot { return s.First() + consensus.Slot(len(s.Entries)) - 1 }

// Add takes writes in; they are not durable yet.
func (d *Disk) Add(writes []consensus.Write) {
	for _, w := range writes {
		if w.Seq != d.seq+1 {
			panic(fmt.Sprintf("write %d after write %d", w.Seq, d.seq))
		}
		d.seq = w.Seq
		d.Waiting = append(d.Waiting, w)
	}
}

// Sync makes the next n writes durable and returns the Seq of the last.
func (d *Disk) Sync(n int) uint64 {
	for _, w := range d.Waiting[:n] {
		d.State.apply(&w)
	}
	d.Waiting = slices.Clone(d.Waiting[n:])
	return d.durable()
}

// durable is the Seq of the last write that is durable.
func (d *Disk) durable() uint64 { return d.seq - uint64(len(d.Waiting)) }

// Crash loses what is not durable and returns what the store then holds.
func (d *Disk) Crash() consensus.Recovered {
	d.Waiting, d.seq = nil, 0
	return consensus.Recovered{
		Promised:   d.State.Promised,
		Commit:     d.State.commit,
		Membership: d.State.Membership,
		Snapshot:   d.State.Snapshot,
		Entries:    slices.Clone(d.State.Entries),
	}
}

func (s *Stored) apply(w *consensus.Write) {
	if w.Promised != (consensus.Ballot{}) {
		if w.Promised.Less(s.Promised) {
			panic(fmt.Sprintf("promise goes back from %v to %v", s.Promised, w.Promised))
		}
		s.Promised = w.Promised
	}
	if w.Membership != nil {
		s.Membership = w.Membership
	}
	for i, e := range w.Entries {
		if i > 0 && e.Slot != w.Entries[i-1].Slot+1 {
			panic(fmt.Sprintf("slot %d after slot %d in one write", e.Slot, w.Entries[i-1].Slot))
		}
		s.put(e)
	}
	if k := w.Chunk; k != nil {
		if s.Chunks == nil {
			s.Chunks = map[consensus.ChunkRead][]byte{}
		}
		s.Chunks[consensus.ChunkRead{Gen: k.Gen, Index: k.Index}] = k.Data
	}
	if w.Snapshot != nil {
		s.switchTo(*w.Snapshot)
	}
	if w.Commit != 0 {
		if w.Commit < s.commit || w.Commit > s.last() {
			panic(fmt.Sprintf("commit hint %d: it was %d, and the log ends at %d", w.Commit, s.commit, s.last()))
		}
		s.commit = w.Commit
	}
}

func (s *Stored) put(e consensus.Entry) {
	switch {
	case e.Slot < s.First() || e.Slot > s.last()+1:
		panic(fmt.Sprintf("slot %d written, the log is %d..%d", e.Slot, s.First(), s.last()))
	case e.Slot == s.last()+1:
		s.Entries = append(s.Entries, e)
	default:
		s.Entries[e.Slot-s.First()] = e
	}
}

func (s *Stored) switchTo(m consensus.SnapshotMeta) {
	var bytes uint64
	for i := range m.Chunks {
		data, ok := s.Chunks[consensus.ChunkRead{Gen: m.Gen, Index: i}]
		if !ok {
			panic(fmt.Sprintf("snapshot %d activated without chunk %d", m.Gen, i))
		}
		bytes += uint64(len(data))
	}
	if m.Chunks == 0 || bytes != m.Bytes || m.Slot < s.First()-1 {
		panic(fmt.Sprintf("snapshot %+v activated over %+v, its chunks have %d bytes", m, s.Snapshot, bytes))
	}
	keep := min(m.Slot, s.last()) + 1 - s.First()
	s.Entries = slices.Clone(s.Entries[keep:])
	s.Snapshot = &m
	for r := range s.Chunks {
		if r.Gen != m.Gen {
			delete(s.Chunks, r)
		}
	}
}
