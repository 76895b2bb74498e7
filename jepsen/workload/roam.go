package workload

import (
	"errors"
	"time"

	"ticketing/proto"
	"ticketing/test/kit/rawclient"
)

// A roaming client goes from node to node, and asks each for a relay in place of its probe. It follows a refusal
// like a redirect. If it stayed where it is served, the first faults would drive all such clients to the leader, and
// later ones would hit no relay.

var errRoams = errors.New("the client goes on to another node")

// chooseRoamers takes a share of the clients of wire 2. Those of the workload Inspect stay, because their witnesses
// must follow them to the leader.
func (c *ClientPool) chooseRoamers() {
	turn := c.randomness("roamers").IntN(roamersOneIn)
	for _, each := range c.clients {
		if each.version == rawclient.V2 && each.name != Inspect {
			each.roams = turn%roamersOneIn == 0
			c.hasRoamers = c.hasRoamers || each.roams
			turn++
		}
	}
}

// AsksForRelays reports whether any client does. A small pool may have none, even with Options.Relays.
func (c *ClientPool) AsksForRelays() bool { return c.hasRoamers }

// isOverstayed reports whether a roaming client should leave n before its next request. So no request is sent into an
// old tunnel, which a fault may have silenced without the client knowing.
func (n *conn) isOverstayed() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.client.roams && n.proven && len(n.open) == 0 && time.Now().After(n.stayUntil)
}

// parseRelayReply is parse for a follower's answer to the request for a relay.
func (c *client) parseRelayReply(b []byte) (h serverFrame, n int, err error) {
	var reply proto.RelayReply
	n, ok := proto.ParseRelayReply(b, &reply)
	if !ok {
		return h, 0, errors.New("a malformed answer to the request for a relay")
	}
	h.Reply = rawclient.Reply{Op: proto.ReplyRelay, Text: reply.Leader}
	h.leads = c.leaderIn(h.Reply)
	if h.news = reply.Refusal == ""; !h.news {
		h.end = errMoved
	}
	return h, n, nil
}

// takeRelayReply makes n lead to the leader that h names, unless h refuses. It holds mu.
func (n *conn) takeRelayReply(h *serverFrame) error {
	if len(n.open) != 1 || !n.open[0].asksForRelay || n.relayedTo != 0 || h.leads == n.node {
		return n.noteUnexpected(h.String() + " matches no request for a relay")
	}
	if h.end != nil {
		n.leader = h.leads
		return h.end
	}
	n.leader, n.relayedTo = 0, h.leads
	n.open[0].op.RelayedTo = h.leads
	return nil
}
