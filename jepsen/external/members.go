package external

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"ticketing/internal/connection"
)

// Member is what the user says about a running node.
type Member struct {
	Node  int    // 0 if it is not given
	HTTP  string // HOST:PORT, perhaps after http:// or https://
	Wire3 string // may be empty
}

// ParseMembers parses the value of --attach. That is either HOST[:PORT],... for any members, or
// N=HOST:PORT[/WIRE3],... for all of them, which are then returned in order.
func ParseMembers(list string) ([]Member, error) {
	items := strings.Split(list, ",")
	if !strings.Contains(list, "=") {
		return parseUnnumbered(items)
	}
	if len(items) != 3 && len(items) != 5 {
		return nil, errors.New("name all three or five members")
	}
	members := make([]Member, len(items))
	withWire3 := 0
	for _, item := range items {
		number, addrs, _ := strings.Cut(item, "=")
		n, _ := strconv.Atoi(number)
		scheme, addrs := cutScheme(addrs)
		web, wire3, both := strings.Cut(addrs, "/")
		switch {
		case !isAddress(web) || both && !isAddress(wire3):
			return nil, fmt.Errorf("%q is not N=HOST:PORT or N=HOST:PORT/HOST:PORT", item)
		case n < 1 || n > len(members) || members[n-1].HTTP != "":
			return nil, fmt.Errorf("%q: use each number from 1 to %d once", item, len(members))
		case both:
			withWire3++
		}
		members[n-1] = Member{Node: n, HTTP: scheme + web, Wire3: wire3}
	}
	if withWire3 != 0 && withWire3 != len(members) {
		return nil, errors.New("give a wire 3 address for all members or for none")
	}
	return members, nil
}

func parseUnnumbered(items []string) (members []Member, err error) {
	for _, item := range items {
		scheme, address := cutScheme(item)
		address = strings.TrimSuffix(address, "/")
		if !isAddress(address) {
			address += ":" + connection.DefaultHTTPPort
		}
		if !isAddress(address) || strings.Contains(address, "/") {
			return nil, fmt.Errorf("%q is not HOST or HOST:PORT", item)
		}
		members = append(members, Member{HTTP: scheme + address})
	}
	return members, nil
}

// cutScheme splits off a leading http:// or https://.
func cutScheme(text string) (scheme, rest string) {
	for _, known := range []string{"http://", "https://"} {
		if rest, found := strings.CutPrefix(text, known); found {
			return known, rest
		}
	}
	return "", text
}

func isAddress(text string) bool {
	host, port, err := net.SplitHostPort(text)
	return err == nil && host != "" && port != ""
}
