package edge

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
	"ticketing/proto"
	"ticketing/test/kit/need"
)

// tell delivers an answer about a token to c.
func tell(e *Edge, c *Conn, result lock.Result, token uint64, seconds uint16) {
	var d exchange.Delivery
	d.Add(&lock.Outcome{Conn: c.id, Result: result, Key: []byte("k"), Token: token, LeaseSeconds: seconds})
	e.Deliver(&d)
	c.Sent()
}

// A full server would evict a holder if LeaseEnd were ever too early, and keep a leak for ever if it were far too late.
func TestLeaseEndCoversEveryRunningLeaseAndOnlyLeasesThatWereSeen(t *testing.T) {
	r, e := rand.New(rand.NewPCG(need.Seed(t), 0)), New(0)
	c, ends, last := e.Open(V2{}, Client{}), map[uint64]consensus.MonotonicTime{}, uint64(100)
	latest, released := e.Now, map[uint64]bool{}
	for step := range 50_000 {
		e.Now += consensus.MonotonicTime(r.IntN(3)) * 1e9
		token := last - r.Uint64N(12)
		switch result := []lock.Result{lock.Granted, lock.Kept, lock.Released, lock.Released, lock.NotHeld}[r.IntN(5)]; result {
		case lock.Granted:
			last += 1 + r.Uint64N(2) // the other tokens are granted elsewhere
			token = last
			fallthrough
		case lock.Kept:
			if released[token] {
				continue
			}
			ends[token] = max(ends[token], e.Now+consensus.MonotonicTime(1+r.IntN(20))*1e9) // a renewal never shortens a lease
			latest = max(latest, ends[token])
			tell(e, c, result, token, uint16((ends[token]-e.Now)/1e9))
		default:
			delete(ends, token)
			released[token] = true
			tell(e, c, result, token, 0)
		}
		maps.DeleteFunc(ends, func(_ uint64, end consensus.MonotonicTime) bool { return end <= e.Now })
		if got := c.LeaseEnd(); got > latest || got < slices.Max(append(slices.Collect(maps.Values(ends)), 0)) {
			t.Fatalf("step %d: got %d at %d, and the running leases are %v", step, got, e.Now, ends)
		}
	}
}

func TestNoLeaseIsLeftWhenAllAreReleasedInAnyOrder(t *testing.T) {
	r, e := rand.New(rand.NewPCG(need.Seed(t), 0)), New(0)
	c := e.Open(V2{}, Client{})
	for count := 1; count < 100; count++ {
		first := uint64(1000 * count)
		for i := range uint64(count) {
			tell(e, c, lock.Granted, first+i, 9)
		}
		for _, i := range r.Perm(count) {
			tell(e, c, lock.NotHeld, proto.ProbeToken, 0)
			if c.LeaseEnd() != 9e9 {
				t.Fatalf("one of %d leases is forgotten", count)
			}
			tell(e, c, lock.Released, first+uint64(i), 0)
		}
		if end := c.LeaseEnd(); end != 0 {
			t.Fatalf("%d leases are released, and one is said to end at %d", count, end)
		}
	}
}
