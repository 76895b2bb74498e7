package peer

import (
	"fmt"
	"net"

	"ticketing/consensus"
)

// Member describes the remote end.
type Member struct {
	Node    consensus.NodeID
	Store   consensus.StoreID
	Program Program
	Tunnel  bool // see Identity.Tunnel
}

// ClientHandshake authenticates a connection that was dialled to member to. An error that
// needs an operator is a *RejectedError. The caller sets a deadline on c, completes any
// TLS handshake first, and closes c.
func ClientHandshake(c net.Conn, self Identity, to consensus.NodeID) (Member, error) {
	self.check()
	own := newHello(&self, to).append(nil)
	if _, err := c.Write(own); err != nil {
		return Member{}, fmt.Errorf("send hello: %w", err)
	}
	other, raw, err := readHello(c)
	if err == nil {
		err = other.checkVersion()
	}
	if err != nil {
		return Member{}, err
	}
	channel, err := binding(c)
	if err != nil {
		return Member{}, err
	}
	t := &transcript{secrets: self.Secrets, channel: channel, dialler: own, acceptor: raw}
	if err := t.write(c, diallerProves, ""); err != nil {
		return Member{}, fmt.Errorf("send authentication: %w", err)
	}
	if err := t.await(c, acceptorAnswers); err != nil {
		return Member{}, err
	}
	if err := t.decide(c, diallerAnswers, self.mismatch(other, to)); err != nil {
		return Member{}, err
	}
	return other.member(), nil
}

// ServerHandshake is ClientHandshake for the accepting side. It admits any other node from
// 1 to members.
func ServerHandshake(c net.Conn, self Identity, members int) (Member, error) {
	self.check()
	other, raw, err := readHello(c)
	if err != nil {
		return Member{}, err
	}
	own := newHello(&self, other.node).append(nil)
	if _, err := c.Write(own); err != nil {
		return Member{}, fmt.Errorf("send hello: %w", err)
	}
	if err := other.checkVersion(); err != nil {
		return Member{}, err // the dialler has our version, and logs the same
	}
	channel, err := binding(c)
	if err != nil {
		return Member{}, err
	}
	t := &transcript{secrets: self.Secrets, channel: channel, dialler: raw, acceptor: own}
	if err := t.await(c, diallerProves); err != nil {
		return Member{}, err
	}
	why := self.mismatch(other, other.node)
	if why == "" && (other.node == 0 || int(other.node) > members) {
		why = fmt.Sprintf("node %d is not a member: valid nodes are 1 to %d", other.node, members)
	}
	if err := t.decide(c, acceptorAnswers, why); err != nil {
		return Member{}, err
	}
	if err := t.await(c, diallerAnswers); err != nil {
		return Member{}, err
	}
	return other.member(), nil
}

// await reads the remote proof. One with a reason is a rejection.
func (t *transcript) await(c net.Conn, at step) error {
	reason, err := t.read(c, at)
	if err == nil && reason != "" {
		err = &RejectedError{Why: reason, ByRemote: true}
	}
	return err
}

// decide accepts the remote end, or rejects it if why is not empty.
func (t *transcript) decide(c net.Conn, at step, why string) error {
	err := t.write(c, at, why)
	switch {
	case why != "":
		return &RejectedError{Why: why}
	case err != nil:
		return fmt.Errorf("send handshake response: %w", err)
	}
	return nil
}

func (h *hello) checkVersion() error {
	if h.version == version {
		return nil
	}
	return &RejectedError{Why: fmt.Sprintf("incompatible peer protocol: remote version %d, local version %d",
		h.version, version)}
}

// mismatch returns why an authenticated peer cannot be node want, or "". Both sides log
// the text.
func (id *Identity) mismatch(o *hello, want consensus.NodeID) string {
	switch {
	case o.cluster != id.Cluster:
		return fmt.Sprintf("node %d belongs to cluster %q, node %d to cluster %q", o.node, o.cluster, id.Node, id.Cluster)
	case o.node == id.Node:
		return fmt.Sprintf("both sides claim to be node %d", id.Node)
	case o.to != id.Node:
		return fmt.Sprintf("node %d dialed node %d but reached node %d: check the member addresses", o.node, o.to, id.Node)
	case o.node != want:
		return fmt.Sprintf("node %d dialed node %d but reached node %d: check the member addresses", id.Node, want, o.node)
	case o.store == id.Store:
		return fmt.Sprintf("nodes %d and %d have the same store ID %x: one is a copy", o.node, id.Node, o.store)
	case o.config != id.Config:
		return fmt.Sprintf("nodes %d and %d were initialized with different member lists", o.node, id.Node)
	}
	return ""
}
