package edge

// The limit on leases is no rule of the log. Every request passes the leader's edge, which keeps those that
// ask for too much from the table. Their answers are "busy" and "not held", because all clients know these.

// impossibleKey is not UTF-8, so nobody holds it, and it sorts behind every valid key.
var impossibleKey = []byte{0xff}

// exceedsMaxLease reports whether r would keep a key for longer than MaxLeaseMillis.
func (e *Edge) exceedsMaxLease(r *Request) bool {
	if e.MaxLeaseMillis == 0 {
		return false
	}
	switch r.Op {
	case Release, ReleaseSet, Withdraw, Inspect, FindHolder, AskTime:
		return false
	case ReleaseLater:
		return r.DelayMillis > e.MaxLeaseMillis
	}
	return r.LeaseMillis > e.MaxLeaseMillis
}

// neutralize turns a release or a renewal by token into the release of a set that nobody can hold. That changes
// nothing, and gets "not held" in its turn.
//
// The edge must not give that answer itself, because a client matches the answers for one token by their order. The
// refusal could pass the answer to a shorter renewal, and the client would then rely on the longer lease.
func (r *Request) neutralize() { r.Op, r.Keys = ReleaseSet, append(r.Keys, impossibleKey) }
