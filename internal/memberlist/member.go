package memberlist

import (
	"fmt"
	"strconv"
	"strings"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
)

// parseMember reads 1=CLIENT,PEER[,http=A][,tls=A][,wire3=A].
func parseMember(text string) (consensus.Member, error) {
	id, rest, found := strings.Cut(text, "=")
	number, err := strconv.ParseUint(id, 10, 8)
	if !found || err != nil || number == 0 {
		return consensus.Member{}, fmt.Errorf("%q must start with a node number and =", text)
	}
	addresses, err := memberaddr.ParseLong(rest)
	if err != nil {
		return consensus.Member{}, fmt.Errorf("%q: %w", text, err)
	}
	return consensus.Member{Node: consensus.NodeID(number), Voter: true, Addresses: addresses}, nil
}

// FormatMember returns a member as "ticketd init --member" takes it.
func FormatMember(m consensus.Member) string {
	return fmt.Sprintf("%d=%s", m.Node, memberaddr.Format(m.Addresses))
}
