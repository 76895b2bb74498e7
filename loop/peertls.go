package loop

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"ticketing/peer"
)

// gnet knows no TLS. Between members that talk by TLS the loop has one end of a
// socket pair instead of the connection, and a bridge carries the bytes between the
// other end and the connection. What the loop sees is the same: a full socket when
// the member does not read, an end when it ends.

// greet proves to a member that was dialled who this node is, by TLS if that is
// wanted. The way to it is nc, or leads over it.
func (p *peers) greet(nc net.Conn, m *member) (way net.Conn, who peer.Member, err error) {
	if p.cfg.TLS == nil {
		who, err = peer.Greet(nc, p.cfg.Self(), m.id)
		return nc, who, err
	}
	cfg := p.cfg.TLS().Clone()
	cfg.ServerName, _, _ = net.SplitHostPort(m.address)
	secure := tls.Client(nc, cfg)
	if err = secure.Handshake(); err == nil {
		who, err = peer.Greet(secure, p.cfg.Self(), m.id)
	}
	return secure, who, byTLS(err)
}

// receive is greet for the side that has accepted.
func (p *peers) receive(nc net.Conn) (way net.Conn, who peer.Member, err error) {
	if p.cfg.TLS == nil {
		who, err = peer.Receive(nc, p.cfg.Self(), len(p.cfg.Members))
		return nc, who, err
	}
	secure := tls.Server(nc, p.cfg.TLS())
	if err = secure.Handshake(); err == nil {
		who, err = peer.Receive(secure, p.cfg.Self(), len(p.cfg.Members))
	}
	return secure, who, byTLS(err)
}

// byTLS says what an error of TLS means to whoever has to mend it.
func byTLS(err error) error {
	var header tls.RecordHeaderError
	var unfit *tls.CertificateVerificationError
	var op *net.OpError
	switch {
	case errors.As(err, &header):
		return &peer.Refusal{Why: "peer does not use TLS: set --peer-tls-cert on all members or on none"}
	case errors.As(err, &unfit):
		return &peer.Refusal{Why: fmt.Sprintf("peer certificate failed verification against --peer-tls-ca: %v", unfit.Err)}
	case errors.As(err, &op) && op.Op == alertReceived:
		return &peer.Refusal{Why: fmt.Sprintf("our certificate was not accepted (%v); see the peer's log", op.Err), Told: true}
	case isEnd(err):
		return fmt.Errorf("peer closed the connection during the TLS handshake (set --peer-tls-cert on all members or on none); see its log: %w", err)
	}
	return err
}

// enrolMember takes a way to a member over, and gives it to the loop.
func (s *Server) enrolMember(way net.Conn, c any) error {
	secure, ok := way.(*tls.Conn)
	if !ok {
		defer way.Close() // gnet has a descriptor of its own, without a deadline
		return s.enrol(way, c)
	}
	inner, outer, err := socketPair()
	if err != nil {
		_ = secure.NetConn().Close()
		return err
	}
	defer inner.Close()
	_ = secure.SetDeadline(time.Time{})
	s.peers.bridges.open(&bridge{secure: secure, outer: outer.(*net.UnixConn), linger: s.cfg.Limits.Linger})
	return s.enrol(inner, c)
}

// bridge carries bytes between the loop and a member, both ways.
type bridge struct {
	secure *tls.Conn
	outer  *net.UnixConn
	linger time.Duration
}

// carry returns when both ways have ended. One that has ended gives the other so
// much longer: a member that was told why a connection ends can read it.
func (b *bridge) carry() {
	var back sync.WaitGroup
	back.Go(func() {
		_, _ = io.Copy(b.outer, b.secure)
		_ = b.outer.CloseWrite() // the loop closes its end then
		_ = b.secure.SetWriteDeadline(time.Now().Add(b.linger))
	})
	if _, err := io.Copy(b.secure, b.outer); err != nil {
		_ = b.secure.NetConn().Close()
	}
	_ = b.secure.CloseWrite()
	_ = b.secure.SetReadDeadline(time.Now().Add(b.linger))
	back.Wait()
	b.close()
}

func (b *bridge) close() {
	_ = b.secure.NetConn().Close()
	_ = b.outer.Close()
}

// bridges are those that are open.
type bridges struct {
	mu      sync.Mutex
	all     map[*bridge]struct{}
	stopped bool
	running sync.WaitGroup
}

// open makes a bridge carry until it ends by itself.
func (bs *bridges) open(b *bridge) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	if bs.stopped {
		b.close()
		return
	}
	if bs.all == nil {
		bs.all = map[*bridge]struct{}{}
	}
	bs.all[b] = struct{}{}
	bs.running.Go(func() {
		b.carry()
		bs.mu.Lock()
		defer bs.mu.Unlock()
		delete(bs.all, b)
	})
}

// stop returns when all bridges have ended. The loop has closed its ends: what it
// had written still goes out, if the members take it in time.
func (bs *bridges) stop(wait time.Duration) {
	late := time.AfterFunc(wait, func() {
		bs.mu.Lock()
		defer bs.mu.Unlock()
		for b := range bs.all {
			b.close()
		}
	})
	defer late.Stop()
	bs.mu.Lock()
	bs.stopped = true
	bs.mu.Unlock()
	bs.running.Wait()
}
