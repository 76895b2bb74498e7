package peer

import (
	"fmt"
	"net"

	"ticketing/consensus"
)

// Member is who is at the other end.
type Member struct {
	Node    consensus.NodeID
	Store   consensus.StoreID
	Program Program
}

// Greet is the handshake of the side that has dialled, and wants to find member
// `to`. An error, a *Refusal where somebody has to do something about it, says why
// there will be no frames. The caller has set a deadline on c, and closes it. A
// *tls.Conn has its own handshake behind it.
func Greet(c net.Conn, self Identity, to consensus.NodeID) (Member, error) {
	self.check()
	own := newIntro(&self, to).append(nil)
	if _, err := c.Write(own); err != nil {
		return Member{}, fmt.Errorf("send introduction: %w", err)
	}
	other, raw, err := readIntro(c)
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
	if err := t.say(c, diallerProves, ""); err != nil {
		return Member{}, fmt.Errorf("send authentication: %w", err)
	}
	if err := t.await(c, acceptorAnswers); err != nil {
		return Member{}, err
	}
	if err := t.decide(c, diallerAnswers, self.objection(other, to)); err != nil {
		return Member{}, err
	}
	return Member{other.node, other.store, programOf(&other.nonce)}, nil
}

// Receive is the handshake of the side that has accepted, in a cluster of so many
// members: any other of them may be at the other end. For the rest it is Greet.
func Receive(c net.Conn, self Identity, members int) (Member, error) {
	self.check()
	other, raw, err := readIntro(c)
	if err != nil {
		return Member{}, err
	}
	own := newIntro(&self, other.node).append(nil)
	if _, err := c.Write(own); err != nil {
		return Member{}, fmt.Errorf("send introduction: %w", err)
	}
	if err := other.checkVersion(); err != nil {
		return Member{}, err // the other sees the version, too, and can say the same
	}
	channel, err := binding(c)
	if err != nil {
		return Member{}, err
	}
	t := &transcript{secrets: self.Secrets, channel: channel, dialler: raw, acceptor: own}
	if err := t.await(c, diallerProves); err != nil {
		return Member{}, err
	}
	why := self.objection(other, other.node)
	if why == "" && (other.node == 0 || int(other.node) > members) {
		why = fmt.Sprintf("node %d is not a member: valid nodes are 1 to %d", other.node, members)
	}
	if err := t.decide(c, acceptorAnswers, why); err != nil {
		return Member{}, err
	}
	if err := t.await(c, diallerAnswers); err != nil {
		return Member{}, err
	}
	return Member{other.node, other.store, programOf(&other.nonce)}, nil
}

// await waits for the other side's proof. Words with it are a refusal.
func (t *transcript) await(c net.Conn, at step) error {
	words, err := t.hear(c, at)
	if err == nil && words != "" {
		err = &Refusal{Why: words, Told: true}
	}
	return err
}

// decide tells the other side what is wrong with it, or that nothing is.
func (t *transcript) decide(c net.Conn, at step, why string) error {
	err := t.say(c, at, why)
	switch {
	case why != "":
		return &Refusal{Why: why}
	case err != nil:
		return fmt.Errorf("send handshake response: %w", err)
	}
	return nil
}

func (i *intro) checkVersion() error {
	if i.version == version {
		return nil
	}
	return &Refusal{Why: fmt.Sprintf("incompatible peer protocol: remote version %d, local version %d",
		i.version, version)}
}

// objection says what is wrong with a member that has proved itself and should
// be node want; or nothing. It makes sense in both logs.
func (id *Identity) objection(o *intro, want consensus.NodeID) string {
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
