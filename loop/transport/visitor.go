package transport

import (
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"ticketing/internal/memberaddr"
	"ticketing/node"
	"ticketing/proto/peer"
)

// serveVisitor answers the questions of Describe and Join until the visitor leaves. Nothing is
// remembered between two questions, so a join that is interrupted leaves nothing to clean up.
func (t *Transport) serveVisitor(conn net.Conn) error {
	for {
		_ = conn.SetDeadline(time.Now().Add(visitTimeout))
		r, err := peer.ReadQuestion(conn)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read a request to join: %w", err)
		}
		answered := make(chan peer.Answer, 1)
		t.inRound(func() { answered <- t.answer(r) })
		select {
		case <-t.ctx.Done():
			return nil
		case a := <-answered:
			if err := peer.WriteAnswer(conn, a); err != nil {
				return fmt.Errorf("answer a request to join: %w", err)
			}
		}
	}
}

// answer runs on the driving goroutine. r is nil if the visitor wants only the list.
func (t *Transport) answer(r *peer.JoinRequest) peer.Answer {
	a := peer.Answer{List: t.driver.Sequencer.List()}
	if r == nil {
		return a
	}
	if err := memberaddr.Check(r.Addresses); err != nil {
		a.Refusal = err.Error()
		return a
	}
	join := node.JoinRequest{Store: r.Store, Addresses: r.Addresses, Replaces: r.Replaces}
	progress, err := t.driver.Sequencer.RequestMembers(node.MemberRequest{Join: &join})
	switch {
	case errors.Is(err, node.ErrNotLeader):
		if a.Leader = t.leaderAddress(); a.Leader == "" {
			a.WaitingFor = "a leader"
		}
	case err != nil:
		a.Refusal = err.Error()
	case progress.Done:
		a.Node = progress.Node
	default:
		a.WaitingFor = progress.WaitingFor
	}
	return a
}

// leaderAddress returns where this node dials the leader, or "" if no other member leads.
func (t *Transport) leaderAddress() string {
	if t.leader != 0 {
		if r := t.members[t.leader-1].route.Load(); r != nil {
			return r.address
		}
	}
	return ""
}
