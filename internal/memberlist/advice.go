package memberlist

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/consensus"
)

// ClientAdvice says which clients need new settings if the list changes from before to
// after, in whole sentences. It returns nil if none do.
//
// Clients follow a redirect only to an address that they were given, so a client that does not
// know a member depends on a relay while that member leads. Learners count like voters here,
// because the leader promotes them without another command.
func ClientAdvice(before, after consensus.MemberList) (advice []string) {
	added, dropped := onlyIn(after, before), onlyIn(before, after)
	if added != "" {
		advice = append(advice, fmt.Sprintf("Clients that list the members must add %s. "+
			"Clients that use one DNS name for all members need no new settings, but that name must lead there too.", added))
	}
	if dropped != "" {
		advice = append(advice, fmt.Sprintf("Clients can no longer use %s. "+
			"Afterwards, take that out of their lists, or out of the DNS name for all members.", dropped))
	}
	if wire3 := wire3Advice(before, after); wire3 != "" {
		advice = append(advice, wire3)
	}
	return advice
}

// LeaderAdvice says what clients must know before m leads.
func LeaderAdvice(m consensus.Member) string {
	return fmt.Sprintf("Clients that know neither %s nor a DNS name that leads there have no service while node %d leads, unless a follower relays them.", clientAddresses(m), m.Node)
}

// onlyIn lists the addresses for clients of wire 2 that a has and b lacks.
func onlyIn(a, b consensus.MemberList) string {
	var found []string
	for _, m := range a.Members {
		for _, other := range b.Members {
			if m.Client == other.Client {
				m.Client = ""
			}
			if m.TLS == other.TLS {
				m.TLS = ""
			}
		}
		if text := clientAddresses(m); text != "" {
			found = append(found, text)
		}
	}
	return strings.Join(found, " and ")
}

func clientAddresses(m consensus.Member) string {
	switch {
	case m.TLS == "":
		return m.Client
	case m.Client == "":
		return m.TLS + " (TLS)"
	}
	return m.Client + " (with TLS, " + m.TLS + ")"
}

// wire3Advice is empty if the change does not concern clients of wire 3. A redirect gives them
// the leader's number, which they look up in their own list. The third-party client takes
// exactly three or five addresses.
func wire3Advice(before, after consensus.MemberList) string {
	was, will := wire3Addresses(before), wire3Addresses(after)
	switch {
	case will == nil, slices.Equal(was, will):
		return ""
	case len(will) != 3 && len(will) != 5, slices.Contains(will, ""):
		return "Clients of wire 3 cannot be configured for these members: " +
			"they need the voters to be exactly nodes 1 to 3 or nodes 1 to 5, and may have no service until that is so."
	}
	return fmt.Sprintf("Clients of wire 3 need these addresses, in this order: %s. Their fingerprint stays the same.", strings.Join(will, ", "))
}

// wire3Addresses returns, by number from 1, the addresses of the members that may lead once
// the learners have caught up. It is nil if wire 3 is not served.
func wire3Addresses(l consensus.MemberList) (addresses []string) {
	for _, m := range futureVoters(l) {
		if m.Wire3 != "" {
			addresses = append(addresses, make([]string, max(0, int(m.Node)-len(addresses)))...)
			addresses[m.Node-1] = m.Wire3
		}
	}
	return addresses
}

// futureVoters leaves out the learners that would stay spares.
func futureVoters(l consensus.MemberList) []consensus.Member {
	rank := func(m consensus.Member) int { return slices.Index([]bool{m.Voter, m.Replacing, true}, true) }
	members := slices.SortedStableFunc(slices.Values(l.Members), func(a, b consensus.Member) int { return rank(a) - rank(b) })
	odd := min(len(members)-1+len(members)%2, consensus.MaxVoters)
	return members[:max(odd, l.Voters())]
}
