package node

import (
	"errors"
	"fmt"

	"ticketing/consensus"
)

// replacement is a KindReplace entry that this node has proposed.
type replacement struct {
	ballot consensus.Ballot
	store  consensus.StoreID
}

// Replace takes the next step towards store being that of member id, at the same addresses. Repeat
// it like RequestMembers. Without force it also refuses what looks like a typo in id or store.
func (n *Node) Replace(id consensus.NodeID, store consensus.StoreID, force bool) (Progress, error) {
	if waitingFor, err := n.stepUnderWay(); waitingFor != "" || err != nil {
		return Progress{WaitingFor: waitingFor}, err
	}
	list := n.core.List()
	old, listed := list.Member(id)
	proposed := replacement{n.lead.ballot, store}
	switch m := n.member(id); {
	case n.cfg.Consensus.InMemory:
		return Progress{}, consensus.ErrFixedPlaces
	case !listed:
		return Progress{}, noSuchMember(id)
	case old.Store == store:
		return Progress{Done: true, Node: id}, nil
	case m == nil:
		return Progress{}, errors.New("cannot replace the leader's store: stop that member first")
	case n.replacing == proposed && n.inFlight():
		return Progress{WaitingFor: "the replacement to be chosen"}, nil
	case force:
	case m.watchdog.up:
		return Progress{}, fmt.Errorf("node %d still answers with its current store: check the node number, stop that node first, or use --force", id)
	case n.awaitedAnswer(id) != "":
		return Progress{WaitingFor: n.awaitedAnswer(id)}, nil
	case m.rejected != store:
		return Progress{}, fmt.Errorf("store %x has not connected as node %d: check the store id, start the node with the new store first, or use --force", store, id)
	}
	// A learner from a replacement under older rules prevents the first list. If its store is
	// lost too, it must therefore be replaced in the old way.
	if f, _ := n.core.Follower(id); list.Slot != 0 || n.membersMayChange() && !f.Learner {
		return n.RequestMembers(MemberRequest{Join: &JoinRequest{Store: store, Addresses: old.Addresses, Replaces: id, force: true}})
	}
	if _, err := n.core.Replace(id, store); err != nil {
		return Progress{}, err
	}
	n.replacing = proposed
	return Progress{WaitingFor: "the replacement to be chosen"}, nil
}
