package node

import (
	"bytes"
	"errors"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/edge"
)

func TestAnEntryIsClosedOnceItIsFull(t *testing.T) {
	r := newReplica(t)
	command := lock.AppendDrain(nil)
	for _, n := range []int{entryBytes - 1, 1, entryBytes, 1, 2} {
		r.node.pending.add(bytes.Repeat(command, n))
	}
	before := len(r.disk)
	r.settle()
	var sizes [3]int
	for i, w := range r.disk[before:] {
		sizes[i] = len(w.Entries[0].Payload)
	}
	if p := &r.node.pending; sizes != [3]int{entryBytes, entryBytes, 3} || len(p.proposed)+len(p.full) > 0 || p.settled != p.added {
		t.Errorf("entries of %v bytes, and %d of %d are settled", sizes, p.settled, p.added)
	}
}

func TestHalfAWindowDoesNotWaitForTheEntryBeforeIt(t *testing.T) {
	leader := newTrio(t).leader(nil)
	for _, step := range []struct {
		bytes    int
		proposes consensus.Slot
	}{{1, 1}, {leader.node.window.min/2 - 1, 0}, {1, 1}} {
		last := leader.node.core.State().Last
		leader.node.pending.add(bytes.Repeat(lock.AppendDrain(nil), step.bytes))
		if leader.flush(); leader.node.core.State().Last-last != step.proposes {
			t.Errorf("%+v: the log goes from %d to %d", step, last, leader.node.core.State().Last)
		}
	}
}

func TestAForcedReleaseIsRefusedExactlyWhenTheQueueIsFull(t *testing.T) {
	for queued, full := range map[uint64]bool{pendingBytesMax - 1: false, pendingBytesMax: true} {
		r := newReplica(t)
		r.acquire(r.open(edge.V2{}), "k", 0, 60, 1)
		r.settle()
		r.node.pending.added += queued
		if errors.Is(r.node.ForceRelease("k", 1001), errPending) != full {
			t.Errorf("with %d bytes, it must be full: %t", queued, full)
		}
	}
}

func TestAnEntryIsReusedOnlyAfterItWasApplied(t *testing.T) {
	r := newReplica(t, func(c *Config) { c.ReuseEntries = true })
	type entry struct{ payload, asProposed []byte }
	var unapplied []entry
	buffers := map[*byte]bool{}
	const rounds = 100
	for round := range rounds {
		r.node.pending.add(lock.AppendDisconnect(nil, lock.Conn(round)))
		r.flush()
		for _, w := range r.out.Writes {
			for _, e := range w.Entries {
				unapplied = append(unapplied, entry{e.Payload, bytes.Clone(e.Payload)})
				buffers[&e.Payload[0]] = true
			}
		}
		for _, e := range unapplied {
			if !bytes.Equal(e.payload, e.asProposed) {
				t.Fatalf("round %d: an entry has changed from %x to %x before it was applied", round, e.asProposed, e.payload)
			}
		}
		unapplied = unapplied[len(r.out.Applied):]
		if round%3 == 0 { // commands also arrive while an entry is being written
			r.sync()
		}
	}
	if len(buffers) > rounds/10 {
		t.Errorf("the entries of %d rounds took %d buffers", rounds, len(buffers))
	}
}
