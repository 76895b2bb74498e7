package loop

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"time"

	"github.com/panjf2000/gnet/v2"

	"ticketing/peer"
)

// outgoing is a connection that this node has dialled: it sends on it, and is
// told at most why the other side will not have it.
type outgoing struct {
	member *member
	sock   gnet.Conn // from OnOpen to OnClose
	reader peer.Reader
	// opened is set in OnOpen, which is over when gnet has taken the connection;
	// where that fails gnet may say nothing.
	opened bool
	// why it ended may be read after ended, which is closed in OnClose.
	why   error
	ended chan struct{}
}

// keepDialling keeps a member connected until the server ends. Its goroutine.
func (s *Server) keepDialling(m *member) {
	again := backOff{least: s.cfg.Limits.PeerRetry, most: s.cfg.Limits.PeerRetryMax}
	level := slog.LevelInfo
	for {
		began := time.Now()
		m.forgetBack()
		err := s.dial(m, level)
		if s.peers.ctx.Err() != nil {
			return
		}
		level = slog.LevelInfo
		if isRefusal(err) {
			level = slog.LevelDebug // it may be connected for a moment each time
		}
		s.peers.metrics.refused(err)
		s.peers.teller.tell("could not connect to cluster member", err, slog.Any("node", m.id), slog.String("address", m.address))
		if errors.Is(err, errSilent) {
			again.last = 0 // the watchdog has waited already
		}
		wait := again.next(time.Since(began))
		switch {
		case isRefusal(err):
			s.pause(wait) // though it comes back: so do two that refuse each other
		case s.awaitBack(m, wait):
			again.last = 0
			s.pause(peerBackPause)
		}
	}
}

// awaitBack waits for d, or until the member has connected by itself, and so can
// most likely be reached again; then it is true. Until it is dialled, a member
// that was restarted hears nobody.
func (s *Server) awaitBack(m *member, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-m.back:
		return true
	case <-t.C:
	case <-s.ending:
	}
	return false
}

// isBack says that the member has connected, and from where. Any goroutine.
func (m *member) isBack(from net.Addr) {
	host, _, _ := net.SplitHostPort(from.String())
	_, port, _ := net.SplitHostPort(m.address)
	m.cameFrom.Store(net.JoinHostPort(host, port))
	select {
	case m.back <- struct{}{}:
	default: // said already
	}
}

// forgetBack forgets what isBack has said.
func (m *member) forgetBack() {
	select {
	case <-m.back:
	default:
	}
}

// backOff says how soon to dial again.
type backOff struct {
	least, most time.Duration
	last        time.Duration
}

// next doubles after each attempt, but begins anew after one that has led to a
// connection of some duration. There is jitter in it, up to a half more or less:
// members that have lost each other at once do not all dial at once.
func (b *backOff) next(held time.Duration) time.Duration {
	if held > b.most {
		b.last = 0
	}
	b.last = min(max(2*b.last, b.least), b.most)
	return b.last/2 + rand.N(b.last)
}

// dial connects to a member, tells the log at that level, and returns when the
// connection has ended, with the reason.
func (s *Server) dial(m *member, level slog.Level) error {
	p := s.peers
	p.metrics.dials.Inc()
	nc, err := s.reach(m.address)
	if from, ok := m.cameFrom.Load().(string); err != nil && ok && from != m.address {
		// Its name may still lead to where it was before its last start.
		if there, e := s.reach(from); e == nil {
			nc, err = there, nil
		}
	}
	if err != nil {
		return fmt.Errorf("peer unreachable: %w", err)
	}
	stop := context.AfterFunc(p.ctx, func() { _ = nc.Close() })
	way, who, err := p.greet(nc, m)
	if !stop() || err != nil {
		_ = nc.Close()
		return err
	}
	o := &outgoing{member: m, why: errLost, ended: make(chan struct{})}
	if err := s.enrolMember(way, o); err != nil || !o.opened {
		return fmt.Errorf("register the connection with the event loop: %v", err)
	}
	s.cfg.Log.LogAttrs(p.ctx, level, "connected to cluster member",
		slog.Any("node", m.id), slog.String("address", m.address), store(who.Store))
	select {
	case <-o.ended:
		return o.why
	case <-p.ctx.Done():
		return p.ctx.Err()
	}
}

// reach opens a connection on which a member has still to be met, in time.
func (s *Server) reach(address string) (net.Conn, error) {
	deadline := time.Now().Add(s.cfg.Limits.PeerHandshake)
	d := net.Dialer{Deadline: deadline, KeepAlive: -1, Control: peerPatiences.set}
	nc, err := d.DialContext(s.peers.ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	_ = nc.SetDeadline(deadline)
	return nc, nil
}

var errLost = errors.New("connection lost")
