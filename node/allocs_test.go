//go:build !invariants

package node

import (
	"testing"

	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/proto/wire3"
)

// A request costs no allocation on its way through the replica: what a round
// allocates, however many requests it has, is the entry that they become. (Without
// ReuseEntries it stays unchanged for ever: consensus and the disk have it at the same time.)
func TestARequestCostsNoAllocation(t *testing.T) {
	const requests = 100
	r := newReplica(t, func(c *Config) { c.MaxInflight = 10 * requests })
	two, three := r.open(jobs), r.open(edge.V3{})
	key := []byte("some-key-of-some-length")
	buf := make([]byte, 0, 100)
	set := [][]byte{[]byte("set-a"), []byte("set-b"), []byte("set-c")}
	token := uint64(1000)
	for _, tc := range []struct {
		name string
		ask  func(i int)
	}{
		{"wire 2", func(i int) {
			token++
			r.edge.Receive(two, proto.AppendAcquire(buf, 0, 60, uint64(i), key))
			r.edge.Receive(two, proto.AppendKeep(buf, token, 70, key))
			r.edge.Receive(two, proto.AppendRelease(buf, token, key))
		}},
		{"extended", func(i int) {
			token++
			r.edge.Receive(two, proto.AppendAcquireExtended(buf, &proto.Request{LeaseMillis: 500, Owner: token, Limit: 1, Keys: key}))
			r.edge.Receive(two, proto.AppendRenew(buf, token, 600, key))
			r.edge.Receive(two, proto.AppendRelease(buf, token, key))
		}},
		{"detailed", func(i int) {
			token++
			r.edge.Receive(two, proto.AppendAcquireDetailed(buf, &proto.Request{LeaseMillis: 500, Owner: token, Limit: 1, Keys: key}))
			r.edge.Receive(two, proto.AppendReleaseLater(buf, token, 0, key))
		}},
		{"wire 3", func(i int) {
			token++
			r.edge.Receive(three, wire3.AppendAcquire(buf, uint64(2*i+1), 0, 60, key))
			r.edge.Receive(three, wire3.AppendRelease(buf, uint64(2*i+2), token, key))
		}},
		{"sets", func(i int) {
			token++
			r.edge.Receive(three, wire3.AppendAcquireSet(buf, uint64(2*i+1), 0, 60, set))
			r.edge.Receive(three, wire3.AppendReleaseSet(buf, uint64(2*i+2), token, set))
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			one := func(n int) float64 {
				return testing.AllocsPerRun(200, func() {
					for i := range n {
						tc.ask(i)
					}
					r.quickRound()
				})
			}
			one(requests) // buffers grow to what they need
			few, many := one(1), one(requests)
			if many > few+1 {
				t.Errorf("a round of %d requests makes %v allocations, one of a single request %v", requests, many, few)
			}
			if few > 4 {
				t.Errorf("a round of one request makes %v allocations", few)
			}
			if held := r.node.Status().Keys; held != 0 {
				t.Fatalf("%d keys are held: nothing was released", held)
			}
		})
	}
}
