package storage

import (
	"reflect"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
)

func entriesAt(slots ...consensus.Slot) consensus.Write {
	var w consensus.Write
	for _, slot := range slots {
		w.Entries = append(w.Entries, consensus.Entry{Slot: slot})
	}
	return w
}

func chunkOf(gen uint64, index uint32, data []byte) consensus.Write {
	return consensus.Write{Chunk: &consensus.Chunk{Gen: gen, Index: index, Data: data}}
}

func activation(gen uint64, slot consensus.Slot, chunks uint32, size uint64) consensus.Write {
	return consensus.Write{Snapshot: &consensus.SnapshotMeta{Gen: gen, Slot: slot, Chunks: chunks, Bytes: size}}
}

// storeAtSlot5 has promised round 2, has snapshot 2 at slot 3, and a log up to slot 5.
var storeAtSlot5 = []consensus.Write{
	{Promised: consensus.Ballot{Round: 2, Node: 2}, Membership: []byte("m")},
	entriesAt(1, 2, 3, 4, 5), chunkOf(2, 0, []byte("ab")), chunkOf(2, 1, []byte("c")), activation(2, 3, 2, 3),
}

// A store refuses the writes after which it could not be opened, and no others, before and after a restart.
func TestExactlyTheInconsistentWritesPanic(t *testing.T) {
	type writes = []consensus.Write
	huge, x := make([]byte, maxRecordBytes+1), []byte("x")
	entryOf := func(payload []byte) writes { return writes{{Entries: []consensus.Entry{{Slot: 6, Payload: payload}}}} }
	cases := map[string]struct{ last, tooFar writes }{
		"a promise":             {writes{{Promised: consensus.Ballot{Round: 2, Node: 2}}}, writes{{Promised: consensus.Ballot{Round: 2, Node: 1}}}},
		"the lowest slot":       {writes{entriesAt(4)}, writes{entriesAt(3)}},
		"the highest slot":      {writes{entriesAt(4), entriesAt(6)}, writes{entriesAt(7)}},
		"slots of one write":    {writes{entriesAt(4, 5, 6)}, writes{entriesAt(4, 6)}},
		"a membership record":   {writes{{Membership: huge[:maxMembershipBytes]}}, writes{{Membership: huge[:maxMembershipBytes+1]}}},
		"a payload":             {entryOf(huge[1:]), entryOf(huge)},
		"a chunk":               {writes{chunkOf(3, 0, huge[1:])}, writes{chunkOf(3, 0, huge)}},
		"a generation":          {writes{chunkOf(3, 0, x)}, writes{chunkOf(2, 0, x)}},
		"a snapshot's slot":     {writes{chunkOf(3, 0, x), activation(3, 3, 1, 1)}, writes{chunkOf(3, 0, x), activation(3, 2, 1, 1)}},
		"no chunks":             {nil, writes{activation(3, 3, 0, 0)}},
		"a number of chunks":    {nil, writes{chunkOf(3, 0, x), activation(3, 3, 2, 1)}},
		"a chunk written again": {writes{chunkOf(3, 0, huge[:5]), chunkOf(3, 0, x), activation(3, 3, 1, 1)}, writes{chunkOf(3, 0, x), chunkOf(3, 0, x), activation(3, 3, 1, 2)}},
		"a hole in the chunks":  {writes{chunkOf(3, 1, x), chunkOf(3, 0, x), activation(3, 3, 2, 2)}, writes{chunkOf(3, 2, x), chunkOf(3, 0, x), activation(3, 3, 2, 2)}},
		"dropped chunks":        {nil, writes{chunkOf(4, 0, x), chunkOf(3, 0, x), activation(3, 3, 1, 1), activation(4, 3, 1, 1)}},
	}
	fs := vfs.NewMem()
	s := openTest(t, fs)
	if err := s.Write(storeAtSlot5); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		refuses := func(ws writes) bool {
			p := s.progress
			p.building = map[uint64]*partialSnapshot{}
			return panicsWithBug(func() {
				for i := range ws {
					p.advance(&ws[i])
				}
			})
		}
		for name, tc := range cases {
			if refuses(tc.last) || !refuses(tc.tooFar) {
				t.Errorf("%s: the last valid write is refused, or the next one is not", name)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = openTest(t, fs)
	}
	s.Close()
}

// After any number of snapshots, finished and abandoned, a store keeps no more than after one.
func TestBookkeepingDoesNotGrowWithTheNumberOfSnapshots(t *testing.T) {
	fs := vfs.NewMem()
	s := openTest(t, fs)
	defer s.Close()
	data := make([]byte, smallMemTable/8)
	var first map[string]int
	for gen := uint64(2); gen < 100; gen += 3 {
		slot := consensus.Slot(gen/3 + 1)
		if err := s.Write([]consensus.Write{entriesAt(slot), chunkOf(gen-1, 0, data), chunkOf(gen+1, 0, data),
			chunkOf(gen, 0, data), activation(gen, slot, 1, uint64(len(data)))}); err != nil {
			t.Fatal(err)
		}
		kept := map[string]int{"records": len(recordsOf(t, s.db)), "partial snapshots": len(s.progress.building)}
		if first == nil {
			first = kept
		} else if !reflect.DeepEqual(kept, first) {
			t.Fatalf("after snapshot %d: %v, and after the first: %v", gen, kept, first)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	files := without(copyFiles(t, fs), lockFile)
	for name := range s.files.files {
		if _, ok := files[name]; !ok {
			t.Errorf("%s is gone, but still in the inventory", name)
		}
	}
	for name := range files {
		if s.files.listed(name) == nil {
			t.Errorf("%s is not in the inventory", name)
		}
	}
}
