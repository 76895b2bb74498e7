package node

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/proto"
)

// team may use the keys that begin with one of its letters.
type team struct{ name, letters string }

func (t *team) Name() string             { return t.name }
func (t *team) MayWrite(key []byte) bool { return strings.IndexByte(t.letters, key[0]) >= 0 }
func (t *team) Revoked() bool            { return t.letters == "" }

// MayRead also allows the letters that are given in upper case.
func (t *team) MayRead(key []byte) bool {
	return strings.IndexByte(strings.ToLower(t.letters), key[0]) >= 0
}

func (r *replica) openAs(t *team) *edge.Conn { return r.edge.Open(extended, edge.Client{Rights: t}) }

func TestRequestsWithoutTheRightChangeNothing(t *testing.T) {
	r := newReplica(t)
	a, b := r.openAs(&team{"A", "a"}), r.openAs(&team{"B", "b"})
	r.share(b, 7, 1, "b")
	r.settle()
	r.expect(b, "A 1001 7 b")
	before := r.node.Digest()
	r.acquire(a, "b-free", 60, 60, 1)
	r.share(a, 2, 1, "a b-free")
	r.edge.Receive(a, proto.AppendAcquireExtended(nil, &proto.Request{LeaseMillis: 100, Owner: 7, Limit: 1, Try: 1, Keys: []byte("b")}))
	r.edge.Receive(a, proto.AppendWithdraw(nil, 7, []byte("b")))
	r.edge.Receive(a, proto.AppendRenew(nil, 1001, 100, []byte("b")))
	r.keep(a, "b", 1001, 60)
	r.release(a, "b", 1001)
	r.settle()
	r.expect(a, "T 1 b-free, T 2 a, T 7 b, W 7 b, N 1001 b, N 1001 b, N 1001 b")
	if r.node.Digest() != before {
		t.Error("a denied request reached the log")
	}

	// Nor do the other team's request number and token help with a permitted key.
	r.edge.Receive(a, proto.AppendWithdraw(nil, 7, []byte("a")))
	r.release(a, "a", 1001)
	r.release(b, "b", 1001)
	r.settle()
	r.expect(b, "R 1001 b")
}

// The client would take the denial for the answer to the earlier request.
func TestADenialDoesNotPassTheAnswerForItsToken(t *testing.T) {
	for name, denied := range map[string]func(*replica, *edge.Conn){
		"a renewal":         func(r *replica, c *edge.Conn) { r.keep(c, "a", 1001, 600) },
		"a renewal in ms":   func(r *replica, c *edge.Conn) { r.edge.Receive(c, proto.AppendRenew(nil, 1001, 600_000, []byte("a"))) },
		"a release":         func(r *replica, c *edge.Conn) { r.release(c, "a", 1001) },
		"a delayed release": func(r *replica, c *edge.Conn) { r.releaseLater(c, "a", 1001, 1000) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplica(t)
			rights := &team{"A", "a"}
			c := r.edge.Open(detailed, edge.Client{Rights: rights})
			r.acquire(c, "a", 0, 10, 1)
			r.settle()
			r.keep(c, "a", 1001, 60)
			rights.letters = "b"
			denied(r, c)
			r.settle()
			r.expect(c, "A 1001 1 a, K 1001 a, N 1001 a")
			if l, held := r.node.Find("a"); !held || l.Deadline != r.node.LogTime()+lock.Time(60*second) {
				t.Errorf("the denied request has had an effect: %+v, held: %t", l, held)
			}
		})
	}
}

// Through the log, a probe shows that the leader still has a quorum.
func TestAProbeNeedsNoRightButAValidSecret(t *testing.T) {
	r := newReplica(t)
	rights := &team{"A", "a"}
	c := r.openAs(rights)
	r.release(c, "ping", 1)
	r.flush()
	r.expect(c, "")
	r.settle()
	r.expect(c, "N 1 ping")

	before := r.node.Digest()
	r.keep(c, "ping", 1, 60)
	rights.letters = ""
	r.release(c, "ping", 1)
	r.settle()
	r.expect(c, "N 1 ping, end")
	if r.node.Digest() != before {
		t.Error("a denied request reached the log")
	}
}

func TestTheRightForTheFirstKeyDoesNotReleaseASet(t *testing.T) {
	r := newReplica(t)
	renamed := &team{"", "ab"}
	a, both := r.openAs(renamed), r.openAs(&team{"both", "ab"})
	r.share(both, 1, 1, "a b")
	r.keep(a, "a", 1001, 60)
	*renamed = team{"A", "a"}
	r.keep(a, "a", 1001, 60)
	r.release(a, "a", 1001)
	r.release(both, "a", 1001)
	r.settle()
	r.expect(a, "K 1001 a, N 1001 a, N 1001 a")
	r.expect(both, "A 1001 1 a, R 1001 a")
}

func TestAWaiterThatLostItsRightIsPassedOver(t *testing.T) {
	r := newReplica(t)
	revoked := &team{"A", "a"}
	a, other := r.openAs(revoked), r.open(extended)
	r.share(other, 1, 1, "a")
	r.share(a, 2, 1, "a")
	r.share(other, 3, 1, "a")
	r.settle()
	revoked.letters = "b"
	r.release(other, "a", 1001)
	r.settle()
	r.settle()
	r.expect(a, "T 2 a")
	r.expect(other, "A 1001 1 a, R 1001 a, A 1003 3 a")
}

// The frontend closes these connections too, but a request or a grant can be quicker. A denial would cost the client
// its lock or its turn, although it has the new secret in its file.
func TestARemovedSecretEndsTheConnectionUnlessThatCouldReleaseALock(t *testing.T) {
	tests := []struct {
		name   string
		act    func(r *replica, c, other *edge.Conn)
		denial string
	}{
		{"a renewal", func(r *replica, c, _ *edge.Conn) { r.keep(c, "a", 1001, 60) }, "N 1001 a"},
		{"a release", func(r *replica, c, _ *edge.Conn) { r.release(c, "a", 1001) }, "N 1001 a"},
		{"an acquire", func(r *replica, c, _ *edge.Conn) { r.share(c, 4, 1, "a-free") }, "T 4 a-free"},
		{"a probe", func(r *replica, c, _ *edge.Conn) { r.release(c, "ping", 1) }, "N 1 ping"},
		{"a waiter's turn", func(r *replica, _, other *edge.Conn) { r.release(other, "a-taken", 1002) }, "T 3 a-taken"},
	}
	for _, test := range tests {
		for _, binds := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, release on disconnect %v", test.name, binds), func(t *testing.T) {
				r := newReplica(t, func(c *Config) { c.Settings.ReleaseOnDisconnect = binds })
				rights := &team{"A", "a"}
				c, other := r.openAs(rights), r.open(extended)
				r.share(c, 1, 1, "a")
				r.share(other, 2, 1, "a-taken")
				r.share(c, 3, 1, "a-taken")
				r.settle()
				r.expect(c, "A 1001 1 a")

				rights.letters = ""
				test.act(r, c, other)
				r.settle()
				if binds {
					r.expect(c, test.denial)
				} else {
					r.expect(c, "end")
				}

				again := r.openAs(&team{"A", "a"})
				r.keep(again, "a", 1001, 60)
				r.keep(again, "a-taken", 1003, 60) // the token that the waiter would have had
				r.settle()
				r.expect(again, "K 1001 a, N 1003 a-taken")
			})
		}
	}
}
