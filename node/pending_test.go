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

func TestAFullEntryDoesNotWaitForTheOneBeforeIt(t *testing.T) {
	leader := newTrio(t).leader(nil)
	for _, step := range []struct {
		bytes    int
		proposes consensus.Slot
	}{{1, 1}, {entryBytes - 1, 0}, {1, 1}} {
		last := leader.node.core.State().Last
		leader.node.pending.add(bytes.Repeat(lock.AppendDrain(nil), step.bytes))
		if leader.flush(); leader.node.core.State().Last-last != step.proposes {
			t.Errorf("%+v: the log goes from %d to %d", step, last, leader.node.core.State().Last)
		}
	}
}

func TestTheQueueIsFullExactlyAtItsLimit(t *testing.T) {
	for queued, full := range map[uint64]bool{pendingBytesMax - 1: false, pendingBytesMax: true} {
		r := newReplica(t)
		r.acquire(r.open(edge.V2{}), "k", 0, 60, 1)
		r.settle()
		r.node.pending.added += queued
		if r.node.view().Full != full || errors.Is(r.node.ForceRelease("k", 1001), errPending) != full {
			t.Errorf("with %d bytes, it must be full: %t", queued, full)
		}
	}
}
