package memorycluster

import (
	"slices"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/proto/peer"
)

// A member that stops loses its vote until it has been started and promoted again. So it goes only once enough others
// have answered that they stay, and that they reach each other.
//
// Several members may be told to stop at the same time, and must not count on each other in a circle. A member
// therefore counts only answers to questions that it has asked since it wanted to stop. Among those that want to, the
// lower address goes first: it counts on the higher ones, which discard their answers whenever it asks them. So whoever
// is counted on decides by later answers than whoever counts, and the last to go has counted only members that stay.

type stop struct {
	phase peer.StopPhase
	until instant // when the member goes in any case
}

// BeginStop says that the process has been told to stop. Step.Stop says when it may.
func (p *Process) BeginStop(now instant) {
	if p.stop.phase == peer.StopNotWanted {
		p.stop = stop{peer.StopWanted, now + instant(StopDelayMax)}
		p.survey.restart()
	}
}

// ForceStop says that the process stops now, so that no other member counts on it.
func (p *Process) ForceStop() { p.stop.phase = peer.StopBegun }

// yieldStop handles the question of a member with the same settings.
func (p *Process) yieldStop(from *other, theirs *peer.Presence) {
	if p.stop.phase == peer.StopWanted && theirs.Stop == peer.StopWanted && from.place < p.place {
		p.survey.restart()
	}
}

// tryStopping reports whether the process may stop.
func (p *Process) tryStopping(now instant) bool {
	if p.stop.phase == peer.StopWanted && (now >= p.stop.until || !p.isNeeded(now)) {
		p.stop.phase = peer.StopBegun
	}
	return p.stop.phase == peer.StopBegun
}

// isNeeded reports whether the end of this process could cost the locks. That it has no leader shows nothing until the
// leases are over, since each replacement of a member changes the leader twice, and on busy machines an election can take long.
func (p *Process) isNeeded(now instant) bool {
	m, patience := p.member, max(instant(p.cfg.MaxLease), p.limits.election)
	if m == nil || m.ledAt == 0 || m.leaving != "" || now >= m.ledAt+patience || p.reasonToLeave(now) != "" {
		return false
	}
	list := p.newestList(now)
	var staying []*other
	for o := range p.survey.answering(now) {
		theirs := &o.answer
		listed, _ := list.Member(o.node())
		stays := theirs.Stop == peer.StopNotWanted || theirs.Stop == peer.StopWanted && o.place > p.place
		if stays && o.failure == "" && theirs.Votes && theirs.HasLeader && theirs.Store == listed.Store {
			staying = append(staying, o)
		}
	}
	return !p.canElect(staying)
}

// canElect reports whether one of these members reaches a quorum of them, and so could lead.
func (p *Process) canElect(members []*other) bool {
	return slices.ContainsFunc(members, func(leader *other) bool {
		votes := 0
		for _, voter := range members {
			if !areSeparated(leader, voter) {
				votes++
			}
		}
		return votes >= p.majority()
	})
}

func areSeparated(a, b *other) bool {
	return slices.Contains(a.answer.Unreached, b.node()) || slices.Contains(b.answer.Unreached, a.node())
}

// unreached returns the other members that do not answer the replica.
func (p *Process) unreached(n *node.Node) (nodes []consensus.NodeID) {
	for i := range p.survey.others {
		if id := p.survey.others[i].node(); !n.Up(id) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}
