package transport

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"time"
)

const rejectedConnection = "rejected connection from cluster member"

// admit starts the handshake of an accepted connection.
func (t *Transport) admit(nc net.Conn) {
	t.lobby.Enter(nc)
	t.running.Go(func() {
		defer nc.Close()
		stop := context.AfterFunc(t.ctx, func() { _ = nc.Close() })
		defer stop()
		host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
		if err := t.serve(nc); err != nil && t.ctx.Err() == nil {
			t.metrics.countRejection(err)
			t.warnings.warn(rejectedConnection, err, slog.String("from", host))
		}
	})
}

// serve authenticates a member, and hands its connection to the server.
func (t *Transport) serve(nc net.Conn) error {
	_ = nc.SetDeadline(time.Now().Add(t.limits.Handshake))
	secure, who, err := t.serverHandshake(nc)
	t.lobby.Leave(nc)
	if err != nil {
		return err
	}
	switch {
	case who.Visitor && secure != nil:
		return t.serveVisitor(secure)
	case who.Visitor:
		return t.serveVisitor(nc)
	case who.Tunnel:
		t.driver.ServeTunnel(nc, secure)
		return nil
	}
	c := &Incoming{t: t, member: t.members[who.Node-1], program: who.Program, remote: nc.RemoteAddr().String()}
	if r := c.member.route.Load(); r != nil {
		r.signalReconnect()
	}
	if err := t.driver.Poll(nc, secure, c); err != nil {
		return fmt.Errorf("register the connection with the event loop: %w", err)
	}
	return nil
}
