package loop

import (
	"errors"

	"github.com/panjf2000/gnet/v2"

	"ticketing/consensus"
	"ticketing/peer"
)

// What goes to a member in one flush is one write. It may be lost, and the log
// copes with that: so nothing is kept for a member that is not connected, and for
// one that does not read, only so much.

// peerOpened begins the life of a connection that was dialled, and returns the
// first that is sent on it.
func (s *Server) peerOpened(o *outgoing, g gnet.Conn) []byte {
	o.sock, o.opened = g, true
	o.member.out = o
	s.peers.metrics.connected.Add(1)
	s.replica.Connected(o.member.id)
	s.post()
	h, _ := s.replica.Hello() // there is one: see start
	hello := peer.AppendHello(nil, &h)
	s.peers.metrics.sentBytes.Add(len(hello))
	return hello
}

// peerLost is the end of it.
func (s *Server) peerLost(o *outgoing) {
	o.sock = nil
	o.member.out = nil
	o.member.batch = o.member.batch[:0]
	s.peers.metrics.connected.Add(-1)
	close(o.ended)
}

var errSilent = errors.New("no answers on the connection; dialling again")

// hangUp closes the connection to a member that has stopped answering, which makes
// keepDialling open a new one.
func (m *member) hangUp() {
	if o := m.out; o != nil {
		o.why = errSilent
		_ = o.sock.EventLoop().Close(o.sock)
	}
}

// sayHello puts this node's hello in front of what goes to each member.
func (p *peers) sayHello(s *Server) {
	h, _ := s.replica.Hello()
	for _, m := range p.members {
		if m != nil && m.out != nil {
			m.batch = peer.AppendHello(m.batch, &h)
		}
	}
}

// send adds a message to what goes to its member.
func (p *peers) send(s *Server, send *consensus.Send) {
	m := p.members[send.To-1]
	switch {
	case m.out == nil:
		p.metrics.notConnected.Inc()
	case m.out.sock.OutboundBuffered()+len(m.batch) > s.cfg.Limits.PeerOutboundBytes:
		p.metrics.backedUp.Inc()
	default:
		m.batch = peer.AppendMessage(m.batch, &send.Message)
		p.metrics.sent.Inc()
	}
}

// hand gives a member's batch to the socket layer, which copies what the socket
// does not take. The connection may be gone afterwards.
func (p *peers) hand(m *member) {
	p.metrics.sentBytes.Add(len(m.batch))
	batch := m.batch
	_, _ = m.out.sock.Write(batch) // an error has closed it, in peerLost
	if m.batch = batch[:0]; cap(batch) > peerBatchKeepBytes {
		m.batch = nil
	}
}

// answered reads what comes back on a connection that was dialled: words, if
// anything, and then its end. It returns whether to close it.
func (o *outgoing) answered(b []byte) (closeNow bool) {
	f, _, err := o.reader.Next(b)
	switch {
	case err == nil && f.Type == 0:
		return false
	case err == nil && f.Type == peer.TypeRefused:
		o.why = &peer.Refusal{Why: string(f.Body), Told: true}
	default:
		o.why = &peer.Refusal{Why: "unexpected data from peer"}
	}
	return true
}
