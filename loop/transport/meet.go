package transport

import (
	"context"
	"errors"
	"fmt"
	"net"

	"ticketing/loop/internal/socket"
	"ticketing/proto/peer"
)

// The processes of a cluster in memory visit each other with one question for each connection. Both the question and
// the answer are a peer.Presence.

// Meet asks the process at cfg.Address, which may be an applicant. It tries once.
func Meet(ctx context.Context, cfg JoinConfig, own *peer.Presence) (*peer.Presence, error) {
	cfg.meetsApplicants = true
	v, err := visit(ctx, &cfg, cfg.Address, "")
	if err != nil {
		return nil, withoutPorts(err)
	}
	defer v.close()
	theirs, err := peer.Meet(v.conn, v.host, own)
	if v.host.Node == 0 && socket.IsClosed(err) {
		return nil, errors.New("it waits to become a member, and does not answer as one with --memory does")
	}
	return theirs, withoutPorts(err)
}

// withoutPorts drops the part of a network error that differs each time.
func withoutPorts(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

// answerPresence is a member's side of Meet.
func (t *Transport) answerPresence(conn net.Conn, theirs *peer.Presence) error {
	answered := make(chan peer.Presence, 1)
	t.inRound(func() { answered <- t.cfg.Meet(theirs) })
	select {
	case <-t.ctx.Done():
	case own := <-answered:
		if err := peer.WritePresence(conn, &own); err != nil {
			return fmt.Errorf("answer another machine: %w", err)
		}
	}
	return nil
}

// answerPresence is an applicant's side of Meet. Errors are the visitor's to report: one that has no --memory leaves
// without a question.
func (p *ApplicantPort) answerPresence(nc net.Conn, secure *socket.TLS) {
	if secure != nil {
		nc = secure
	}
	if q, err := peer.ReadQuestion(nc); err == nil && q.Presence != nil {
		_ = peer.WritePresence(nc, new(p.cfg.Meet(q.Presence)))
	}
}
