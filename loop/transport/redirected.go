package transport

import (
	"context"
	"fmt"

	"ticketing/consensus"
)

// AskRedirectedHosts asks a member whose lock clients it has lately sent to the leader. A ping has no room for
// that, so it visits the member. One of release 1.5.0 names no hosts. Any goroutine.
func (t *Transport) AskRedirectedHosts(ctx context.Context, member consensus.NodeID) ([]string, error) {
	r := t.members[member-1].route.Load()
	if r == nil {
		return nil, fmt.Errorf("node %d is not a member", member)
	}
	self := t.cfg.Self()
	cfg := JoinConfig{Secrets: self.Secrets, TLS: t.cfg.tlsConfig(), Names: t.names, Self: self.Node}
	v, err := visit(ctx, &cfg, r.address, "")
	if err != nil {
		return nil, err
	}
	defer v.close()
	a, err := v.ask(nil)
	return a.RedirectedHosts, err
}
