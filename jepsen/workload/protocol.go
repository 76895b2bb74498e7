package workload

import (
	"bufio"
	"errors"
	"fmt"
	"net"

	lockclient "ticketing/client"
	"ticketing/proto"
	"ticketing/proto/wire3"
	"ticketing/test/kit/rawclient"
)

// handshake authenticates a new connection to c's target node.
func (c *client) handshake(nc net.Conn) error {
	if c.roams || c.name == Sharing || c.name == Pools || c.name == HolderIDs {
		return handshakeIf(nc, c.pool.secret, func(offer *proto.Challenge) bool {
			c.mayRelay = c.roams && offer.Relays()
			return c.canWorkWith(offer)
		})
	}
	if c.version == rawclient.V2 {
		return lockclient.Handshake(nc, c.pool.secret)
	}
	return lockclient.HandshakeWire3(nc, c.pool.secret, &c.pool.fingerprint, func(h *wire3.Hello) error {
		if h.Slot != wire3.NoSlot && int(h.Slot) != c.target-1 {
			return fmt.Errorf("node %d claims to be node %d", c.target, h.Slot+1)
		}
		return nil
	})
}

func (c *client) canWorkWith(offer *proto.Challenge) bool {
	switch c.name {
	case Sharing:
		return offer.Detailed()
	case Pools:
		return offer.Stamps()
	case HolderIDs:
		return offer.Jobs()
	}
	return true
}

var errNotOffered = errors.New("the node does not offer the requests of this workload")

// handshakeIf fails with errNotOffered unless the node's challenge offers enough. That of a node
// which has just started may not.
func handshakeIf(nc net.Conn, secret []byte, enough func(*proto.Challenge) bool) error {
	line, err := bufio.NewReader(nc).ReadBytes('\n') // nothing follows until we answer
	if err != nil {
		return err
	}
	var challenge proto.Challenge
	if _, ok := proto.ParseChallenge(line, &challenge); !ok || challenge.Nonce == nil {
		return fmt.Errorf("%q is no challenge", line)
	}
	if !enough(&challenge) {
		return errNotOffered
	}
	_, err = nc.Write(append(proto.Digest(secret, challenge.Nonce), '\n'))
	return err
}

// serverFrame is a reply and what it means for its connection.
type serverFrame struct {
	rawclient.Reply
	news  bool  // it answers no request
	away  bool  // it answers one undecided, and the node takes no more
	end   error // why no open request will be answered
	leads int   // the leader that it names; 0: none
	// refusal is why the node takes no requests, if it says so.
	refusal proto.Reason
}

// noNode is a leader that is not in the cluster.
const noNode = -1

// parse is rawclient's Parse. A redirect or an error ends the connection in
// wire 2, but only one request in wire 3.
func (c *client) parse(b []byte) (h serverFrame, n int, err error) {
	if c.roams && len(b) > 0 && b[0] == proto.ReplyRelay {
		return c.parseRelayReply(b)
	}
	h.Reply, n, err = c.version.Parse(b)
	switch h.Op {
	case 0:
		h.news = true
	case proto.ReplyLeader:
		h.news, h.leads = true, c.leaderIn(h.Reply)
	case proto.ReplyMoved:
		h.away, h.leads = true, c.leaderIn(h.Reply)
		if c.version == rawclient.V2 {
			h.end = errMoved
		}
	case wire3.ReplyIndeterminate:
		h.away = !h.Inspected()
	case proto.ReplyError:
		switch reason := proto.Reason(h.Text); {
		case reason == proto.NoLeader || reason == proto.NotActive:
			h.end, h.refusal = errRejected, reason
		case h.Code == wire3.NoLeader:
			h.away, h.refusal = true, proto.NoLeader
		case h.Code == wire3.NotActive:
			h.away, h.refusal = true, proto.NotActive
		case h.Code != wire3.GroupMismatch:
			h.end = errUnexpected
		}
	}
	return h, n, err
}

func (c *client) leaderIn(r rawclient.Reply) int {
	if c.version == rawclient.V3 && r.Slot == wire3.NoSlot {
		return 0
	}
	names := func(n int, addr string) bool {
		return c.version == rawclient.V3 && int(r.Slot) == n-1 || r.Text == addr
	}
	for addr, n := range c.pool.addrs {
		if names(n, addr) {
			return n
		}
	}
	for n := 1; n <= c.pool.cluster.Size(); n++ {
		if names(n, c.pool.cluster.Addr(n)) {
			return n
		}
	}
	return noNode
}
