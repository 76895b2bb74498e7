package loop

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"
)

// handshakes are the connections whose other end has not proved itself yet.
type handshakes struct {
	mu      sync.Mutex
	list    []net.Conn // oldest first
	stopped bool
}

// begin reports whether the handshake may go on. If too many are under way the
// oldest ends: strangers who say nothing can't keep the members out.
func (h *handshakes) begin(nc net.Conn) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stopped {
		return false
	}
	if len(h.list) >= peerHandshakesMax {
		_ = h.list[0].Close() // its goroutine sees that
		h.list = h.list[1:]
	}
	h.list = append(h.list, nc)
	return true
}

func (h *handshakes) end(nc net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := slices.Index(h.list, nc); i >= 0 {
		h.list = slices.Delete(h.list, i, i+1)
	}
}

func (h *handshakes) closeAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopped = true
	for _, nc := range h.list {
		_ = nc.Close()
	}
}

// admitPeer returns as soon as the handshake may begin.
func (s *Server) admitPeer(nc net.Conn) {
	if !s.peers.handshakes.begin(nc) {
		_ = nc.Close()
		return
	}
	s.peers.running.Go(func() {
		if err := s.receive(nc); err != nil && s.peers.ctx.Err() == nil {
			host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
			s.peers.metrics.refused(err)
			s.peers.teller.tell("rejected connection from cluster member", err, slog.String("from", host))
		}
	})
}

// receive gives a connection to the loop if a member is at its other end, and else
// closes it.
func (s *Server) receive(nc net.Conn) error {
	p := s.peers
	_ = nc.SetDeadline(time.Now().Add(s.cfg.Limits.PeerHandshake))
	way, who, err := p.receive(nc)
	p.handshakes.end(nc)
	if err != nil {
		_ = nc.Close()
		return err
	}
	m := p.members[who.Node-1]
	m.isBack(nc.RemoteAddr())
	c := &incoming{member: m, program: who.Program, remote: nc.RemoteAddr().String()}
	if err := s.enrolMember(way, c); err != nil {
		return fmt.Errorf("register the connection with the event loop: %w", err)
	}
	return nil
}
