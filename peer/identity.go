package peer

import (
	"fmt"

	"ticketing/consensus"
)

// Identity is what a member shows of itself in the handshake.
type Identity struct {
	Cluster string
	Node    consensus.NodeID
	Store   consensus.StoreID
	// Config is a hash of the member list: members with other lists than this
	// one's are refused.
	Config [32]byte
	// Secrets of the cluster. The first is used to prove, any is accepted, so
	// that a secret can be changed one member after the other. None: the others
	// must have none.
	Secrets [][]byte
	Program Program
}

// check panics on an identity that no store and no secret file gives.
func (id *Identity) check() {
	if id.Cluster == "" || len(id.Cluster) > clusterMax || id.Node == 0 {
		panic(fmt.Sprintf("BUG: node %d of cluster %q", id.Node, id.Cluster))
	}
	for i := range id.Secrets {
		if len(id.Secrets[i]) == 0 {
			panic(fmt.Sprintf("BUG: cluster secret %d of %d is empty", i+1, len(id.Secrets)))
		}
	}
}

// Refusal is an error that a person has to do something about: one of two
// members will not have the other.
type Refusal struct {
	Why string
	// Told: it is the other side that refuses.
	Told bool
}

// Error says why.
func (r *Refusal) Error() string {
	if r.Told {
		return "rejected by peer: " + r.Why
	}
	return r.Why
}
