package loop

import "ticketing/node/edge"

// reserveCodec keeps back the acquires of a connection in the reserve, until the connection has renewed a
// lease or has got a slot. It keeps back withdrawals too, which must not pass their acquires. All other requests
// are carried out, since a holder may probe the server before it renews, or may have come to release.
type reserveCodec struct {
	edge.Codec
	keptBack []byte
	lifted   bool // it no longer keeps anything back
}

// Parse implements edge.Codec.
func (r *reserveCodec) Parse(b []byte, request *edge.Request) (n int, ok bool) {
	n, ok = r.Codec.Parse(b, request)
	if op := request.Op; !r.lifted && ok && (op == edge.Acquire || op == edge.AcquireExtended || op == edge.Withdraw) {
		r.keptBack = append(r.keptBack, b[:n]...)
		request.Op, request.Invalid = edge.NoOp, 0
	}
	return n, ok
}

// allowAcquires accepts a connection that came in through the reserve, and carries out its acquires so far.
func (f *frontend) allowAcquires(c *conn) {
	codec := c.reserve
	codec.lifted, c.reserve = true, nil
	f.metrics.connsTotal.Inc()
	f.edge.Receive(c.edge, codec.keptBack)
	codec.keptBack = nil
	if c.edge.Inflight() > 0 {
		c.markBusy()
	}
}
