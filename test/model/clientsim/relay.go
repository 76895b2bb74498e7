package clientsim

import (
	"bytes"
	"slices"
	"time"

	"ticketing/consensus"
	"ticketing/loop"
	"ticketing/proto"
)

// A follower introduces a client with the name of its connection, and the leader answers with one of these lines.
const (
	tunnelAdmitted = "+\n"
	tunnelRefused  = "-\n"
)

// relay is what a follower knows about a session's request for a relay.
type relay struct {
	tunnel       *socket
	isIntroduced bool
	failure      relayFailure // is set while the request is read again
}

type relayFailure int

const (
	notFailed relayFailure = iota
	leaderUnreachable
	leaderChanged // the request gets the answer of a probe
)

// refusal is repeated to a client's machine for a while, without another dial.
type refusal struct {
	leader, client machine
	until          time.Duration
}

// takeRelayRequest reports whether the session's unread bytes must wait for a tunnel.
func (c *session) takeRelayRequest() (mustWait bool) {
	s := c.server
	request := bytes.TrimLeft(c.socket.in, "\n")
	if c.socket.isTunnel() || len(request) == 0 || proto.Op(request[0]) != proto.OpRelay {
		return false
	}
	n, _ := proto.ParseRelayRequest(request, new(proto.RelayRequest))
	leader, _ := s.edge.RelayTarget(c.edge)
	applies := func(r refusal) bool {
		return r.leader == machineOf(leader) && r.client == c.client.here && s.w.now() < r.until
	}
	switch {
	case leader == 0 || c.relay.failure == leaderChanged:
		return false
	case c.relay.failure == leaderUnreachable || slices.ContainsFunc(s.refusals, applies):
		s.edge.RefuseRelay(c.edge, "unreachable", false)
		c.socket.in = request[n:]
		return false
	}
	var tunnel *socket
	tunnel = s.w.connect(s.machine, machineOf(leader), func() { s.do(func() { c.readTunnel(tunnel) }) })
	c.phase, c.relay = awaitingTunnel, relay{tunnel: tunnel}
	s.after(loop.RelayPatience, func() { c.failRelay(tunnel, leaderUnreachable) })
	return true
}

func (c *session) readTunnel(t *socket) {
	switch {
	case t != c.relay.tunnel || c.phase > relayed:
		t.reset()
	case c.phase == relayed:
		c.copy()
	case t.err != nil || t.eof || bytes.HasPrefix(t.in, []byte(tunnelRefused)):
		c.failRelay(t, leaderUnreachable)
	case !c.relay.isIntroduced:
		c.relay.isIntroduced = true
		t.write([]byte(c.client.name + "\n"))
	case len(t.in) > 0:
		t.in = t.in[len(tunnelAdmitted):]
		c.beginCopying()
	}
}

// admitTunnel is the leader's side.
func (c *session) admitTunnel(clientName string) bool {
	if !c.server.edge.Serves() {
		c.finish([]byte(tunnelRefused))
		return false
	}
	sockets := c.server.w.network.sockets
	c.client = sockets[slices.IndexFunc(sockets, func(s *socket) bool { return s.name == clientName })]
	return c.write([]byte(tunnelAdmitted))
}

func (c *session) beginCopying() {
	leader, address := c.server.edge.RelayTarget(c.edge)
	if machineOf(leader) != c.relay.tunnel.there {
		c.failRelay(c.relay.tunnel, leaderChanged)
	} else if c.write(proto.AppendRelayReply(nil, proto.RelayReply{Leader: address})) {
		c.detach()
		c.phase = relayed
		c.copy()
	}
}

func (c *session) failRelay(t *socket, failure relayFailure) {
	if c.phase != awaitingTunnel || c.relay.tunnel != t {
		return
	}
	s := c.server
	if t.reset(); failure == leaderUnreachable {
		s.refusals = append(s.refusals, refusal{t.there, c.client.here, s.w.now() + loop.RelayRefusalLife})
	}
	c.phase, c.relay = open, relay{failure: failure}
	c.read()
	c.relay.failure = notFailed
}

// followLeader ends the relays to a former leader.
func (s *server) followLeader(leader consensus.NodeID) {
	if leader == 0 || leader == s.lastLeader {
		return
	}
	s.lastLeader = leader
	for _, c := range s.sessions {
		switch tunnel := c.relay.tunnel; c.phase {
		case awaitingTunnel:
			s.after(0, func() { c.failRelay(tunnel, leaderChanged) })
		case relayed:
			s.after(loop.RelayGrace, c.endRelay)
		}
	}
}

// copy passes on bytes, half-closes and the client's reset.
func (c *session) copy() {
	client, tunnel := c.socket, c.relay.tunnel
	if client.err != nil { // the client has repeated elsewhere what it sent before its reset
		client.in = nil
	}
	c.pipe(client, tunnel)
	c.pipe(tunnel, client)
	if c.phase == relayed && client.eof && tunnel.eof {
		tunnel.close()
		c.close()
	}
}

func (c *session) pipe(from, to *socket) {
	to.write(from.in)
	from.in = nil
	switch {
	case from.eof && !to.shut:
		to.closeWrite()
		c.server.after(limits.Linger, c.endRelay)
	case from.err != nil && !from.eof:
		c.endRelay()
	}
}

// endRelay resets the tunnel, and gives the client time to close.
func (c *session) endRelay() {
	if c.phase != relayed {
		return
	}
	c.relay.tunnel.reset()
	c.phase = closing
	c.socket.closeWrite()
	c.server.after(loop.RelayFarewell, c.close)
	c.read()
}
