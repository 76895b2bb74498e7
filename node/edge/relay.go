package edge

import (
	"strings"

	"ticketing/consensus"
	"ticketing/node/exchange"
	"ticketing/proto"
)

// The frontend relays connections (see loop/relay.go). A request for a relay that reaches the edge is only a probe.

// parseRelayRequest is V2.Parse for a frame that no other parser knows.
func parseRelayRequest(b []byte, r *Request) (n int, ok bool) {
	var f proto.RelayRequest
	n, reason := proto.ParseRelayRequest(b, &f)
	r.Op = Release
	r.Token = proto.ProbeToken
	r.Keys = append(r.Keys[:0], f.Key)
	if reason == proto.BadKey {
		r.Invalid = exchange.BadKey
	}
	return n, reason != proto.BadFrame
}

// RelayTarget returns the other member to which a probe of c would be redirected at once, with the address that the
// redirect would name. It returns 0 if there is none, or if c is owed any answer.
func (e *Edge) RelayTarget(c *Conn) (leader consensus.NodeID, address string) {
	v := &e.view
	codec, isWire2 := c.codec.(V2)
	if !isWire2 || c.state != Open || !c.Idle() || e.leads() || v.Leader == v.Self || v.Settling || v.Draining {
		return 0, ""
	}
	if address = codec.leader(v); address == "" {
		return 0, ""
	}
	return v.Leader, address
}

// RefuseRelay answers the request of c for a relay, which must have a RelayTarget. It counts as the redirect of a
// probe, so a client whose relays keep failing is found to be stranded. With dismiss, the connection ends.
func (e *Edge) RefuseRelay(c *Conn, refusal string, dismiss bool) {
	_, leader := e.RelayTarget(c)
	c.noteTurnedAway(true)
	e.submission.Counts.Requests++
	e.submission.Counts.Redirects++
	e.countSentToLeader(c)
	c.out = proto.AppendRelayReply(c.out, proto.RelayReply{Leader: leader, Refusal: refusal})
	e.markDirty(c)
	if dismiss {
		// The client asks again from another port, so its requests are counted as those of one connection.
		e.submission.AddRepeatedProbes(c.client.Address[:strings.LastIndexByte(c.client.Address, ':')+1])
		e.dismiss(c)
	}
}

// Serves reports whether this node leads, and admits the requests of a new connection.
func (e *Edge) Serves() bool { return e.leads() && !e.view.Draining }

// ReleasesOnDisconnect reports whether closing a connection may release locks while this node leads.
func (e *Edge) ReleasesOnDisconnect() bool { return e.view.ReleaseOnDisconnect }
