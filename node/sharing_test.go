package node

import (
	"fmt"
	"testing"

	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/proto"
)

var extended = edge.V2{Extended: true}

// share sends a Q that waits for ever, for a lease of a minute.
func (r *replica) share(c *edge.Conn, request uint64, limit uint16, keys string) {
	r.edge.Receive(c, proto.AppendAcquireExtended(nil, &proto.Request{
		WaitMillis: proto.WaitForever, LeaseMillis: 60_000, Owner: request, Limit: limit, Keys: []byte(keys),
	}))
}

func TestReadersBeyondOneEntryAreGrantedWithoutDelay(t *testing.T) {
	const readers = lock.SharersPerEntry + 10
	r := newReplica(t, func(c *Config) {
		c.MaxInflight, c.Settings.MaxWaiters, c.Settings.MaxWaitersPerKey = readers, readers, readers
	})
	writer, c := r.open(extended), r.open(extended)
	r.acquire(writer, "k", 0, 60, 1)
	for i := range uint64(readers) {
		r.share(c, i+1, 0, "k")
	}
	r.settle()
	before := r.node.Digest().Slot
	r.release(writer, "k", 1001)
	r.settle() // no time passes
	if entries := r.node.Digest().Slot - before; len(r.got[c]) != readers || entries != 2 {
		t.Errorf("%d of %d readers were answered, in %d entries", len(r.got[c]), readers, entries)
	}
}

func TestAKeyThatIsWaitedForExpiresFirst(t *testing.T) {
	r := newReplica(t, roomForStorm, func(c *Config) { c.Settings.TakeOverExpired = false })
	holder, waiter := r.open(extended), r.open(extended)
	for i := range stormKeys {
		r.acquire(holder, fmt.Sprint(i), 0, 1, 1)
	}
	r.acquire(holder, "last", 0, 2, 1)
	r.settle()
	r.acquire(waiter, "last", 60, 60, 2)
	r.settle()
	r.now += 3 * second
	r.flush()
	r.sync()
	r.flush()
	r.expect(waiter, fmt.Sprintf("A %d 2 last", 1002+stormKeys))
}

// Each kind of request must release exactly what it has taken of the in-flight limit.
func TestExtendedRequestsLeaveNothingInFlight(t *testing.T) {
	r := newReplica(t, func(c *Config) { c.MaxInflight = 4 })
	c := r.open(extended)
	r.share(c, 1, 1, "a b")
	r.share(c, 2, 1, "a b")
	r.edge.Receive(c, proto.AppendRenew(nil, 1001, 100, []byte("a")))
	r.edge.Receive(c, proto.AppendWithdraw(nil, 2, []byte("a")))
	r.release(c, "a", 1001)
	r.settle()
	r.expect(c, "A 1001 1 a, K 1001 a, T 2 a, W 2 a, R 1001 a")
	r.share(c, 3, 1, "a b")
	r.edge.Receive(c, proto.AppendWithdraw(nil, 3, []byte("a")))
	r.submit()
	r.node.stopProposing()
	r.settle()
	r.expect(c, "E no_leader")
	r.share(c, 4, 1, "a b c d")
	r.share(c, 5, 1, "e")
	r.settle()
	r.expect(c, "B 5 e, A 1002 4 a")
}

func TestAConnectionIsNamedAgainInEachLeadership(t *testing.T) {
	tr := newTrio(t)
	first := tr.leader(nil)
	c := first.open(extended)
	for _, key := range []string{"before", "after"} {
		first.acquire(c, key, 0, 60, 1)
		tr.wait(testHeartbeat)
		if h, _ := first.node.Find(key); h.Address != "192.0.2.1:7" {
			t.Errorf("%s: %+v", key, h)
		}
		other := tr.follower(first)
		tr.handOver(first, other)
		tr.handOver(other, first)
	}
}
