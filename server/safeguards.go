package server

import (
	"fmt"
	"time"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/proto/peer"
)

// Whichever founder leads first writes the waiting period and the token floor into the log. So that they do not
// depend on who that is, each founder asks the others for theirs, and takes the longest and the highest.

// safeguards returns this server's own.
func (s *Server) safeguards() peer.Safeguards {
	return peer.Safeguards{WaitingPeriod: time.Duration(s.replica.policy.Own()), TokenFloor: s.cfg.TokenFloor}
}

// restoreSafeguards takes those that an earlier process has adopted. It must precede the first round.
func (s *Server) restoreSafeguards() error {
	r := s.replica
	if r.store == nil || !r.logIsNew {
		return nil
	}
	period, floor, err := r.store.Safeguards()
	if err != nil {
		return fmt.Errorf("%w; remove that file, and give this server the longest --grant-after and the highest --token-floor of the founders", err)
	}
	r.adopted = peer.Safeguards{WaitingPeriod: period, TokenFloor: floor}
	r.node.RaiseSafeguards(lock.Time(period), floor)
	return nil
}

// adoptSafeguards takes those of another founder, as far as they exceed what this one has. It runs inside a round.
func (s *Server) adoptSafeguards(from consensus.NodeID, theirs peer.Safeguards) {
	r := s.replica
	if theirs.TokenFloor > TokenFloorMax { // usableFloor ignores it there too
		theirs.TokenFloor = 0
	}
	before := r.adopted.Max(s.safeguards())
	if before.Max(theirs) == before {
		return
	}
	r.adopted = before.Max(theirs)
	r.node.RaiseSafeguards(lock.Time(r.adopted.WaitingPeriod), r.adopted.TokenFloor)
	founder, _ := r.node.List().Member(from)
	s.cfg.Log.Warn("another founder has a longer waiting period or a higher --token-floor, which the new cluster takes: give all the same settings",
		"node", from, "address", founder.Peer, "waiting_period", r.adopted.WaitingPeriod, "token_floor", r.adopted.TokenFloor)
	if err := r.store.RecordSafeguards(r.adopted.WaitingPeriod, r.adopted.TokenFloor); err != nil {
		s.cfg.Log.Error("could not record the other founder's settings; a restart before the first leader would lose them", "error", err)
	}
}
