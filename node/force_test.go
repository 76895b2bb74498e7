package node

import (
	"errors"
	"fmt"
	"testing"

	"ticketing/node/edge"
)

// A key that is released in its holder's place goes to the next in the queue, and
// the holder's token is worth nothing from then on.
func TestAForcedReleaseHandsTheKeyOn(t *testing.T) {
	r := newReplica(t)
	a, b := r.open(edge.V2{}), r.open(edge.V2{})
	r.acquire(a, "k", 0, 60, 1)
	r.acquire(b, "k", 60, 60, 2)
	r.settle()
	r.expect(a, "A 1001 1 k")
	if err := r.node.ForceRelease("k", 1001); err != nil {
		t.Fatal(err)
	}
	r.settle()
	r.expect(a, "")
	r.expect(b, "A 1002 2 k")
	// Asked a moment too late it takes nothing from the next holder.
	if err := r.node.ForceRelease("k", 1001); err != nil {
		t.Fatal(err)
	}
	r.settle()
	if h, held := r.node.Find("k"); !held || h.Token != 1002 {
		t.Errorf("%+v, %v", h, held)
	}
	r.release(a, "k", 1001)
	r.release(b, "k", 1002)
	r.settle()
	r.expect(a, "N 1001 k")
	r.expect(b, "R 1002 k")
}

func TestAForcedReleaseIsNotForAFollower(t *testing.T) {
	tr := newTrio(t)
	f := tr.follower(tr.leader(nil))
	if err := f.node.ForceRelease("k", 1001); !errors.Is(err, ErrNotServing) {
		t.Error(err)
	}
}

func TestForcedReleaseRespectsThePendingLimit(t *testing.T) {
	r := newReplica(t)
	r.node.pending.added += pendingBytesMax
	if err := r.node.ForceRelease("k", 1001); !errors.Is(err, errPending) {
		t.Error(err)
	}
}

// Neither side may starve the other: a bulk release is most needed when the server is overloaded.
func TestForcedReleasesTakeTurnsWithClients(t *testing.T) {
	const leaked = 2000
	r := overloaded(t, func(c *Config) { c.Settings.MaxKeys = 2 * leaked })
	heavy, light := r.openNamed("batch"), r.openNamed("bystander")
	for i := range leaked {
		r.acquire(heavy, fmt.Sprint("leak/", i), 0, 60, 1)
	}
	r.settle()
	r.flood(heavy, 10*leaked)
	r.runRounds(1)
	for i := range leaked {
		r.node.ForceReleaseInTurn(fmt.Sprint("leak/", i), uint64(1001+i))
	}
	r.acquire(light, "k", 0, 60, 1)
	r.runRounds(8)
	r.expect(light, fmt.Sprintf("A %d 1 k", 1001+leaked))
	if left := r.node.Table().Keys(); left < leaked/2 {
		t.Errorf("the light client had to wait until only %d locks were left", left)
	}
	for range leaked {
		if r.runRounds(1); r.node.Table().Keys() == 1 {
			break
		}
	}
	if left := r.node.Table().Keys(); left != 1 || r.node.queues.empty() {
		t.Errorf("%d locks are left, and %d bytes of the heavy client", left, r.node.queues.bytes)
	}
}
