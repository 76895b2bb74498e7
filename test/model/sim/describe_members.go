package sim

import (
	"fmt"
	"strings"

	"ticketing/consensus"
	"ticketing/node"
)

// storeName is a store as the trace has it: s1, s2 in the order in which they were made.
type storeName consensus.StoreID

// String is s0 for no store.
func (s storeName) String() string { return fmt.Sprintf("s%d", storeNumber(consensus.StoreID(s))) }

func machineOf(address string) string { return strings.TrimSuffix(address, ":5226") }

type memberList consensus.MemberList

// String is like {1=s1@m1 2=s4@m4(learner)}: number, store and peer address.
func (l memberList) String() string {
	var parts []string
	for _, m := range l.Members {
		part := fmt.Sprintf("%d=%v@%s", m.Node, storeName(m.Store), machineOf(m.Peer))
		switch {
		case m.Replacing:
			part += "(replacing)"
		case !m.Voter:
			part += "(learner)"
		}
		parts = append(parts, part)
	}
	return "{" + strings.Join(parts, " ") + "}"
}

type memberRequest node.MemberRequest

// String is about what the operator types.
func (r memberRequest) String() string {
	switch j := r.Join; {
	case j != nil && j.Replaces != 0:
		return fmt.Sprintf("join %v@%s --replaces %d", storeName(j.Store), machineOf(j.Addresses.Peer), j.Replaces)
	case j != nil:
		return fmt.Sprintf("join %v@%s", storeName(j.Store), machineOf(j.Addresses.Peer))
	case r.Set != nil:
		return fmt.Sprintf("set %d --address %s", r.Set.Node, machineOf(r.Set.Addresses.Peer))
	case r.Lead != 0:
		return fmt.Sprintf("lead %d", r.Lead)
	}
	return "remove " + strings.Trim(fmt.Sprint(r.Remove), "[]")
}
