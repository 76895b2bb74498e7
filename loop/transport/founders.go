package transport

import (
	"fmt"
	"net"
)

// askFounder fetches the safeguards of the member that nc leads to, if this node is a founder without a vote.
//
// It comes before this node's first hello to that member. No founder gets a vote until each has had a hello
// from all others, so whoever leads first has asked them all.
func (t *Transport) askFounder(r *route, nc net.Conn) error {
	if t.cfg.AdoptSafeguards == nil {
		return nil
	}
	if own, _ := t.askReplica(nil, nil); !own.Forming {
		return nil
	}
	self := t.cfg.Self()
	cfg := JoinConfig{Secrets: self.Secrets, TLS: t.cfg.tlsConfig(), Self: self.Node}
	founder, err := describeEndpoint(r.ctx, &cfg, r.address, nc.RemoteAddr().String())
	if err != nil {
		return fmt.Errorf("ask for its waiting period: %w", err)
	}
	t.inRound(func() { t.cfg.AdoptSafeguards(r.to, founder.Safeguards) })
	return nil
}
