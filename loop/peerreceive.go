package loop

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/panjf2000/gnet/v2"
	"golang.org/x/sys/unix"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/peer"
)

// incoming is a connection that a member has dialled: it is read, and written to
// at most once, to say why it ends. A member has several if some of them have
// ended without a sign.
type incoming struct {
	member  *member
	program peer.Program
	remote  string
	sock    gnet.Conn // from OnOpen to OnClose
	reader  peer.Reader
	// hello is the last that came over this connection, and was met. Its Node
	// is 0 before that.
	hello consensus.Hello
	// left: it has been told why it ends, at leftAt, and is not listened to any
	// more.
	left   bool
	leftAt consensus.Mono
}

// peerCame begins the life of a connection that was accepted.
func (s *Server) peerCame(c *incoming, g gnet.Conn) {
	c.sock = g
	m := c.member
	if m.in = append(m.in, c); len(m.in) > peerIncomingMax {
		m.in[0].close()
	}
}

// peerWent is the end of it.
func (s *Server) peerWent(c *incoming) {
	c.sock = nil
	m := c.member
	m.in = slices.DeleteFunc(m.in, func(o *incoming) bool { return o == c })
	if len(m.in) == 0 && c.hello.Node != 0 && s.replica.Admits(&c.hello) {
		s.replica.Lost(m.id)
		s.post()
	}
}

// close ends the connection, if it has not ended.
func (c *incoming) close() {
	if c.sock != nil {
		_ = c.sock.EventLoop().Close(c.sock)
	}
}

// heard takes in what a member has sent. The connection may be gone afterwards.
func (s *Server) heard(c *incoming, b []byte) {
	s.peers.metrics.receivedBytes.Add(len(b))
	for len(b) > 0 && !c.left {
		f, used, err := c.reader.Next(b)
		b = b[used:]
		if err == nil && f.Type != 0 {
			err = s.frame(c, &f)
		}
		if err != nil {
			s.sendAway(c, err)
		}
	}
}

// frame takes in one frame. An error says why the connection must end.
func (s *Server) frame(c *incoming, f *peer.Frame) error {
	s.taken += len(f.Body)
	s.post()
	switch f.Type {
	case peer.TypeHello:
		return s.meet(c, f.Body)
	case peer.TypeMessage:
		return s.message(c, f.Body)
	}
	return errors.New("unexpected rejection from the peer that opened the connection")
}

// meet takes in a member's hello.
func (s *Server) meet(c *incoming, body []byte) error {
	h, err := consensus.DecodeHello(body)
	if err != nil {
		return err
	}
	if h.Node != c.member.id {
		return fmt.Errorf("node %d identified itself as node %d", c.member.id, h.Node)
	}
	if err := s.replica.Meet(&h, node.Program(c.program)); err != nil {
		return err
	}
	if c.hello.Node == 0 {
		s.cfg.Log.Info("accepted connection from cluster member", slog.Any("node", h.Node), slog.String("from", c.remote), store(h.Store))
	}
	c.hello = h
	return nil
}

// message hands a message on if its sender is let in at this moment: a store may
// have been replaced, or a later process of the same member been met.
func (s *Server) message(c *incoming, body []byte) error {
	if c.hello.Node == 0 || !s.replica.Admits(&c.hello) {
		s.peers.metrics.ignored.Inc()
		return nil
	}
	m, err := consensus.DecodeMessage(c.member.id, body)
	if err != nil {
		return err
	}
	s.peers.metrics.received.Inc()
	s.replica.Message(c.member.id, &m)
	return nil
}

// sendAway says why a connection ends, in the log and to the other side. That is
// given a moment to read it: closing with its bytes unread would reset the
// connection and take the words with it.
func (s *Server) sendAway(c *incoming, why error) {
	p := s.peers
	err := &peer.Refusal{Why: why.Error()}
	p.metrics.refused(err)
	p.teller.tell("rejected connection from cluster member", err, slog.Any("node", c.member.id))
	c.left, c.leftAt = true, s.now
	words := peer.AppendRefused(nil, err.Why)
	p.metrics.sentBytes.Add(len(words))
	if _, _ = c.sock.Write(words); c.sock == nil {
		return
	}
	_ = unix.Shutdown(c.sock.Fd(), unix.SHUT_WR) // if it is reset, OnClose follows
	p.leaving = append(p.leaving, c)
	s.post() // for the alarm
}

// closeLeft closes connections that have been given their moment, and returns
// when to look again; 0 is never.
func (s *Server) closeLeft() consensus.Mono {
	p := s.peers
	for len(p.leaving) > 0 {
		c := p.leaving[0]
		if due := after(c.leftAt, s.cfg.Limits.Linger); due > s.now {
			return due
		}
		p.leaving = slices.Delete(p.leaving, 0, 1)
		c.close()
	}
	return 0
}
