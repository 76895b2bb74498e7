package peer

import (
	"errors"
	"fmt"
	"net"

	"ticketing/consensus"
)

// visitMagic replaces the Program in the nonce of a visitor: a dialler that asks for the member
// list or for a place in it. It need not be a member, and proves only that it has the secret.
const visitMagic = "visit/1."

// visitorCluster fills the hello of a visitor, which learns the cluster's name only from the
// answer. No cluster can have this name, so a program that knows no visitors rejects it.
const visitorCluster = "(joining)"

// ErrTooOld says that a member knows no visitors, or lacks the rules that a joiner needs.
var ErrTooOld = errors.New("it runs a release that is too old: " + upgradeAdvice)

// Host is the member that a visitor has reached.
type Host struct {
	Cluster string
	Config  [32]byte // see Identity.Config
	Node    consensus.NodeID
	Store   consensus.StoreID
	Rules   uint32 // the newest that its program knows
}

// VisitHandshake is ClientHandshake for a visitor, which may then call Ask. node is the
// visitor's number, or 0 if it has none.
func VisitHandshake(c net.Conn, secrets [][]byte, node consensus.NodeID) (Host, error) {
	own := newHello(&Identity{Cluster: visitorCluster, Node: node}, 0)
	copy(own.nonce[:], visitMagic)
	other, t, err := prove(c, own, secrets)
	if err != nil {
		return Host{}, err
	}
	reason, err := t.read(c, acceptorAnswers)
	switch {
	case err != nil:
		return Host{}, err
	case reason != "": // a program that knows visitors accepts each one that has the secret
		return Host{}, ErrTooOld
	}
	if err := t.write(c, diallerAnswers, ""); err != nil {
		return Host{}, fmt.Errorf("send handshake response: %w", err)
	}
	if other.node == 0 {
		return Host{}, &ApplicantError{Cluster: other.cluster, Config: other.config}
	}
	return Host{Cluster: other.cluster, Config: other.config, Node: other.node, Store: other.store, Rules: other.member().Program.Rules}, nil
}
