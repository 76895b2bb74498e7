package node

import (
	"testing"

	"ticketing/proto"
)

// docs/internals/SPEC.md D33. A full server evicts no connection before its LeaseEnd.
func TestALeaseProtectsItsConnectionForAtMostEighteenHours(t *testing.T) {
	const (
		weekMillis = 7 * 24 * 3600 * 1000
		longest    = 65_535 * second
	)
	r := newReplica(t)
	c := r.open(extended)
	r.edge.Receive(c, proto.AppendAcquireExtended(nil, &proto.Request{Owner: 1, Limit: 1, LeaseMillis: weekMillis, Keys: []byte("k")}))
	r.settle()
	r.expect(c, "A 1001 1 k")
	if left := c.LeaseEnd() - r.edge.Now; left != longest {
		t.Errorf("the grant protects the connection for %d s", left/second)
	}

	r.pass(10 * second)
	r.edge.Now = r.now
	r.keep(c, "k", 1001, 60)
	r.settle()
	r.expect(c, "K 1001 k")
	if left := c.LeaseEnd() - r.edge.Now; left != longest {
		t.Errorf("the renewal protects the connection for %d s", left/second)
	}
}
