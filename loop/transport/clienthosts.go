package transport

import (
	"context"
	"fmt"

	"ticketing/consensus"
)

// ClientHosts are the hosts of lock clients that a follower names to its leader. See peer.Answer.
type ClientHosts struct {
	Redirected, Witnessed []string
}

// AskClientHosts asks a member for its ClientHosts. A ping has no room for them, so it visits the member. Any goroutine.
func (t *Transport) AskClientHosts(ctx context.Context, member consensus.NodeID) (ClientHosts, error) {
	r := t.members[member-1].route.Load()
	if r == nil {
		return ClientHosts{}, fmt.Errorf("node %d is not a member", member)
	}
	self := t.cfg.Self()
	cfg := JoinConfig{Secrets: self.Secrets, TLS: t.cfg.tlsConfig(), Names: t.names, Self: self.Node}
	v, err := visit(ctx, &cfg, r.address, "")
	if err != nil {
		return ClientHosts{}, err
	}
	defer v.close()
	a, err := v.ask(nil)
	return ClientHosts{Redirected: a.RedirectedHosts, Witnessed: a.WitnessedHosts}, err
}
