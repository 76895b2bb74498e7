package transport

import (
	"context"
	"fmt"
	"net"
	"time"

	"ticketing/consensus"
)

// DialTunnel returns an authenticated connection to a member, which hands it to its
// Driver.ServeTunnel. Release 1.0.0 knows no tunnels, so the rules of lock.ExtendedVersion
// must be active. Any goroutine.
func (t *Transport) DialTunnel(ctx context.Context, to consensus.NodeID) (net.Conn, error) {
	r, self := t.members[to-1].route.Load(), t.cfg.Self()
	if r == nil {
		return nil, fmt.Errorf("node %d is not a member", to)
	}
	self.Tunnel = true
	nc, _, err := t.dialMember(ctx, r)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	conn, _, err := t.clientHandshake(nc, self, r)
	if err != nil {
		_ = nc.Close()
		return nil, err
	}
	_ = nc.SetDeadline(time.Time{})
	return conn, nil
}
