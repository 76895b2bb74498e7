package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"ticketing/node"
	"ticketing/proto/peer"
)

const rejectedConnection = "rejected connection from cluster member"

// admit starts the handshake of an accepted connection.
func (t *Transport) admit(nc net.Conn) {
	t.lobby.Enter(nc)
	t.arrivals++
	arrival := t.arrivals
	t.running.Go(func() {
		defer nc.Close()
		stop := context.AfterFunc(t.ctx, func() { _ = nc.Close() })
		defer stop()
		host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
		if err := t.serve(nc, arrival); err != nil && t.ctx.Err() == nil {
			t.metrics.countRejection(err)
			t.warnings.warn(rejectedConnection, err, slog.String("from", host))
		}
	})
}

// serve authenticates a member, and hands its connection to the server.
func (t *Transport) serve(nc net.Conn, arrival uint64) error {
	_ = nc.SetDeadline(time.Now().Add(t.limits.Handshake))
	secure, who, err := serverHandshake(nc, t.cfg, peer.ServerHandshake)
	t.lobby.Leave(nc)
	if rejected, ok := errors.AsType[*peer.RejectedError](err); ok {
		t.reportRejected(rejected, nc.RemoteAddr().String())
	}
	if err != nil {
		return err
	}
	avoidBBR(nc) // for tunnels above all, in which this end sends too
	switch {
	case who.Visitor && secure != nil:
		return t.serveVisitor(secure, &who)
	case who.Visitor:
		return t.serveVisitor(nc, &who)
	case who.Tunnel:
		t.driver.ServeTunnel(nc, secure, who)
		return nil
	}
	c := &Incoming{t: t, member: t.members[who.Node-1], who: who, remote: nc.RemoteAddr().String(), arrival: arrival}
	if r := c.member.route.Load(); r != nil {
		r.signalReconnect()
	}
	if err := t.driver.Poll(nc, secure, c); err != nil {
		return fmt.Errorf("register the connection with the event loop: %w", err)
	}
	return nil
}

// reportRejected passes on what a rejected handshake has shown about another cluster of this name.
func (t *Transport) reportRejected(rejected *peer.RejectedError, remote string) {
	if rejected.Namesake != nil {
		t.inRound(func() { t.handleClaim(*rejected.Namesake, remote) })
	}
	if rejected.OtherConfig != nil && t.cfg.Dialled != nil {
		dialler := *rejected.OtherConfig
		dialler.Host, _, _ = net.SplitHostPort(remote)
		t.cfg.Dialled(dialler)
	}
}

// handleClaim reports a dialler that has proved the secret, and that seems to be a member of another
// cluster of this name. It runs on the driving goroutine.
func (t *Transport) handleClaim(d peer.Dialler, remote string) {
	host, _, _ := net.SplitHostPort(remote)
	claim := node.Claim{Node: d.Node, Store: d.Store, Host: host, DialledAs: d.To, Proven: true}
	if t.driver.Sequencer.HandleClaim(claim) {
		t.cfg.RecordClaim(claim)
	}
}
