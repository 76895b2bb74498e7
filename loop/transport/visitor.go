package transport

import (
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
	"ticketing/node"
	"ticketing/proto/peer"
)

// serveVisitor answers the questions of Describe and Join until the visitor leaves. The replica
// remembers nothing between two questions, so a join that is interrupted leaves nothing to clean up.
func (t *Transport) serveVisitor(conn net.Conn, who *peer.Member) error {
	audit := joinAudit{log: t.cfg.Audit, by: conn.RemoteAddr().String()}
	defer audit.abandon()
	for {
		_ = conn.SetDeadline(time.Now().Add(visitTimeout))
		q, err := peer.ReadQuestion(conn)
		if errors.Is(err, io.EOF) || t.Revokes(who) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read a request to join: %w", err)
		}
		if q.Presence != nil && t.cfg.Meet != nil {
			return t.answerPresence(conn, q.Presence)
		}
		a := t.answerAudited(q.Join, &audit)
		if t.ctx.Err() != nil {
			return nil
		}
		if err := peer.WriteAnswer(conn, a); err != nil {
			return fmt.Errorf("answer a request to join: %w", err)
		}
	}
}

// answerAudited takes no step towards a join before the audit log has its line. Writing that may
// block, so it happens between two rounds. r is nil if the visitor wants only the list. The answer
// means nothing once the transport has stopped.
func (t *Transport) answerAudited(r *peer.JoinRequest, audit *joinAudit) peer.Answer {
	if !audit.covers(r) {
		a, acceptable := t.askReplica(r, t.driver.Sequencer.CheckMembers)
		if !acceptable || a.WaitingFor != "" {
			return a
		}
		if err := audit.begin(r); err != nil {
			a.Refusal = err.Error()
			return a
		}
	}
	a, _ := t.askReplica(r, t.driver.Sequencer.RequestMembers)
	audit.follow(&a)
	return a
}

// joinStep is Sequencer.RequestMembers, or CheckMembers, which changes nothing.
type joinStep func(node.MemberRequest) (node.Progress, error)

// askReplica runs answer in a round.
func (t *Transport) askReplica(r *peer.JoinRequest, step joinStep) (a peer.Answer, accepted bool) {
	type outcome struct {
		answer   peer.Answer
		accepted bool
	}
	answered := make(chan outcome, 1)
	t.inRound(func() {
		a, accepted := t.answer(r, step)
		answered <- outcome{a, accepted}
	})
	select {
	case <-t.ctx.Done():
		return a, false
	case got := <-answered:
		return got.answer, got.accepted
	}
}

// answer runs on the driving goroutine. accepted says that this node leads, and has not refused r.
func (t *Transport) answer(r *peer.JoinRequest, step joinStep) (a peer.Answer, accepted bool) {
	a.List, a.Forming = t.driver.Sequencer.List(), t.driver.Sequencer.Forming()
	a.Safeguards = t.cfg.Safeguards
	if t.cfg.ClientHosts != nil {
		hosts := t.cfg.ClientHosts()
		a.RedirectedHosts, a.WitnessedHosts = hosts.Redirected, hosts.Witnessed
	}
	if r == nil {
		return a, false
	}
	if t.cfg.Meet != nil { // its own machines take their places through Meet, which compares their settings
		a.Refusal = consensus.ErrFixedPlaces.Error()
		return a, false
	}
	if err := memberaddr.Check(r.Addresses); err != nil {
		a.Refusal = err.Error()
		return a, false
	}
	join := node.JoinRequest{Store: r.Store, Addresses: r.Addresses, Replaces: r.Replaces, InPlace: r.InPlace, Rules: r.Rules}
	progress, err := step(node.MemberRequest{Join: &join})
	switch noRoom, mustWait := errors.AsType[node.NoRoomYetError](err); {
	case mustWait:
		a.WaitingFor = fmt.Sprintf("%s to be started and promoted, or one to be removed (a cluster has at most %d learners)",
			consensus.NameNodes(noRoom.Learners), consensus.MaxLearners)
	case errors.Is(err, node.ErrNotLeader):
		if a.Leader = t.leaderAddress(); a.Leader == "" {
			a.WaitingFor = waitingForLeader
		}
	case err != nil:
		a.Refusal = err.Error()
	case progress.Done:
		a.Node = progress.Node
	default:
		a.WaitingFor = progress.WaitingFor
	}
	return a, err == nil
}

// leaderAddress returns where this node dials the leader, or "" if no other member leads.
func (t *Transport) leaderAddress() string {
	if t.leader.current != 0 {
		if r := t.members[t.leader.current-1].route.Load(); r != nil {
			return r.address
		}
	}
	return ""
}
