package memberlist

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"ticketing/consensus"
)

// addressMaxBytes bounds a member's addresses: clients get them in one short
// frame.
const addressMaxBytes = 128

// Member is an entry of the member list.
type Member struct {
	Node   consensus.NodeID
	Client string // where clients connect
	Peer   string // where the other members connect
	HTTP   string // empty: none
	TLS    string // where clients connect over TLS; empty: none
	Wire3  string // where wire 3 clients connect; empty: none
}

// parseMember reads 1=CLIENT,PEER[,http=A][,tls=A][,wire3=A].
func parseMember(text string) (Member, error) {
	id, rest, found := strings.Cut(text, "=")
	number, err := strconv.ParseUint(id, 10, 8)
	if !found || err != nil || number == 0 {
		return Member{}, fmt.Errorf("%q must start with a node number and =", text)
	}
	fields := strings.Split(rest, ",")
	if len(fields) < 2 {
		return Member{}, fmt.Errorf("%q: expected two addresses, for clients and for the other members", text)
	}
	m := Member{Node: consensus.NodeID(number), Client: fields[0], Peer: fields[1]}
	for _, field := range fields[2:] {
		kind, address, _ := strings.Cut(field, "=")
		to := map[string]*string{"http": &m.HTTP, "tls": &m.TLS, "wire3": &m.Wire3}[kind]
		if to == nil || *to != "" {
			return Member{}, fmt.Errorf("%q: unexpected %q: http=, tls= and wire3= may each be given once", text, field)
		}
		*to = address
		if address == "" {
			return Member{}, fmt.Errorf("%q: no address after %s=", text, kind)
		}
	}
	for _, address := range m.Addresses() {
		if err := checkAddress(address); err != nil {
			return Member{}, fmt.Errorf("%q: %w", text, err)
		}
	}
	return m, nil
}

// checkAddress requires an address that others can dial.
func checkAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || host == "" || len(address) > addressMaxBytes || strings.ContainsAny(address, " \r\n\t,=") {
		return fmt.Errorf("address %q: expected a host and a port from 1 to 65535, in at most %d bytes", address, addressMaxBytes)
	}
	return nil
}

// Addresses returns the member's configured addresses.
func (m *Member) Addresses() []string {
	list := []string{m.Client, m.Peer}
	for _, a := range []string{m.HTTP, m.TLS, m.Wire3} {
		if a != "" {
			list = append(list, a)
		}
	}
	return list
}

// String is the inverse of parseMember.
func (m *Member) String() string {
	s := fmt.Sprintf("%d=%s,%s", m.Node, m.Client, m.Peer)
	for _, a := range []struct{ kind, address string }{{"http", m.HTTP}, {"tls", m.TLS}, {"wire3", m.Wire3}} {
		if a.address != "" {
			s += "," + a.kind + "=" + a.address
		}
	}
	return s
}
