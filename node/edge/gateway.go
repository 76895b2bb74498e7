package edge

import (
	"math"

	"ticketing/lock"
	"ticketing/proto"
)

// Gateway is the Codec of a node's HTTP gateway, which sends the requests of all its
// callers over one connection. It requires Edge.Extended.
type Gateway struct{ V2 }

// Parse implements Codec.
func (g Gateway) Parse(b []byte, r *Request) (n int, ok bool) {
	if op := proto.Op(b[0]); op != proto.OpCaller && op != proto.OpCall {
		return V2{Extended: true, Detailed: g.Detailed, Jobs: g.Jobs}.Parse(b, r)
	}
	r.Op, r.Invalid = SetCaller, 0
	return proto.ParseCaller(b, &r.Caller)
}

// setCaller says whose requests follow on a gateway's connection. If that is another caller,
// the next request tells the table so, and listings show the caller instead of the gateway.
func (e *Edge) setCaller(c *Conn, caller *proto.Caller) {
	if e.view.Detailed { // the gateway's node may have applied rules 4 before this edge has heard of them
		c.call = caller.CallID
	}
	if c.client.Address != caller.Address || c.client.SecretName != caller.SecretName {
		c.client.Address, c.client.SecretName, c.identified = caller.Address, caller.SecretName, false
		c.rejected = false
	}
}

// maxInflight returns how many requests of c may be unanswered. A gateway is exempt: it
// carries the requests of many callers, and has limits of its own.
func (e *Edge) maxInflight(c *Conn) int {
	if c.id&lock.GatewayConn != 0 {
		return math.MaxInt / DropFactor
	}
	return e.view.MaxInflight
}
