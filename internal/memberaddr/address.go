package memberaddr

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Addresses is assignable to and from consensus.Addresses, whose package a client must not link.
type Addresses = struct{ Client, Peer, HTTP, TLS, Wire3 string }

// The ports that a bare host implies.
const (
	ClientPort = "5225"
	PeerPort   = "5226"
	HTTPPort   = "5280"
)

// addressMaxBytes bounds a member's addresses: clients get them in one short frame.
const addressMaxBytes = 128

// ParseAddress reads the value of --address. That is the long form of ParseLong, or a bare host.
// A host gets the default ports, and those for TLS and wire 3 that like has.
func ParseAddress(text string, like Addresses) (a Addresses, err error) {
	if IsLong(text) {
		a, err = ParseLong(text)
	} else {
		a, err = parseHost(text, like)
	}
	if err == nil {
		err = Check(a)
	}
	if err != nil {
		return Addresses{}, fmt.Errorf("%q: %w", text, err)
	}
	return a, nil
}

// IsLong reports whether text spells out its addresses, so that ParseAddress ignores like.
func IsLong(text string) bool { return strings.Contains(text, ",") }

var (
	nameCharacters = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
	onlyNumbers    = regexp.MustCompile(`^[0-9.]+$`)
)

// IsHostName reports whether host can be a DNS name. It does not take a mistyped IP address, or a member's number, for a name.
func IsHostName(host string) bool {
	return nameCharacters.MatchString(host) && !onlyNumbers.MatchString(host)
}

// WithPort returns the address of a port on host, which is a name or an IP address, in brackets
// or not. It returns false for anything else, such as a host that has a port already.
func WithPort(host, port string) (string, bool) {
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
	}
	_, err := netip.ParseAddr(host)
	return net.JoinHostPort(host, port), err == nil || IsHostName(host)
}

func parseHost(host string, like Addresses) (Addresses, error) {
	if _, ok := WithPort(host, ClientPort); !ok {
		return Addresses{}, fmt.Errorf("expected a host without a port, which implies the ports %s, %s and %s, "+
			"or CLIENT,PEER[,http=A][,tls=A][,wire3=A] with a host and a port in each", ClientPort, PeerPort, HTTPPort)
	}
	at := func(port string) string {
		address, _ := WithPort(host, port)
		return address
	}
	a := Addresses{Client: at(ClientPort), Peer: at(PeerPort), HTTP: at(HTTPPort)}
	if _, port, err := net.SplitHostPort(like.TLS); err == nil {
		a.TLS = at(port)
	}
	if _, port, err := net.SplitHostPort(like.Wire3); err == nil {
		a.Wire3 = at(port)
	}
	return a, nil
}

// ParseLong reads CLIENT,PEER[,http=A][,tls=A][,wire3=A]. Released stores hold this form, so
// it must not become stricter.
func ParseLong(text string) (Addresses, error) {
	fields := strings.Split(text, ",")
	if len(fields) < 2 {
		return Addresses{}, errors.New("expected two addresses, for clients and for the other members")
	}
	a := Addresses{Client: fields[0], Peer: fields[1]}
	for _, field := range fields[2:] {
		kind, address, _ := strings.Cut(field, "=")
		to := map[string]*string{"http": &a.HTTP, "tls": &a.TLS, "wire3": &a.Wire3}[kind]
		if to == nil || *to != "" {
			return Addresses{}, fmt.Errorf("unexpected %q: http=, tls= and wire3= may each be given once", field)
		}
		if address == "" {
			return Addresses{}, fmt.Errorf("no address after %s=", kind)
		}
		*to = address
	}
	return a, checkEach(a)
}

// checkEach requires a host and a port in each address.
func checkEach(a Addresses) error {
	for _, address := range All(a) {
		if err := CheckOne(address); err != nil {
			return err
		}
	}
	return nil
}

// CheckOne requires a host and a port.
func CheckOne(address string) error {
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

// Check refuses addresses that a server could not listen on, or that others could not dial.
func Check(a Addresses) error {
	if err := checkEach(a); err != nil {
		return err
	}
	all := All(a)
	for i, address := range all {
		host, _, _ := net.SplitHostPort(address)
		ip, err := netip.ParseAddr(host)
		switch {
		case err != nil && !IsHostName(host):
			return fmt.Errorf("%q is neither a host name nor an IP address", host)
		case ip.IsUnspecified():
			return fmt.Errorf("others can't dial %s: give a name or an address of the machine; "+
				"to listen on all interfaces, use the --listen flags of \"ticketd serve\"", host)
		case slices.Contains(all[:i], address):
			return fmt.Errorf("address %s is used twice", address)
		}
	}
	return nil
}

// All returns the addresses that a member has.
func All(a Addresses) []string {
	list := []string{a.Client, a.Peer}
	for _, address := range []string{a.HTTP, a.TLS, a.Wire3} {
		if address != "" {
			list = append(list, address)
		}
	}
	return list
}

// Format is the inverse of ParseLong. The hash of a cluster's first list is made of this text, so
// it must never change.
func Format(a Addresses) string {
	s := a.Client + "," + a.Peer
	for _, optional := range []struct{ kind, address string }{{"http", a.HTTP}, {"tls", a.TLS}, {"wire3", a.Wire3}} {
		if optional.address != "" {
			s += "," + optional.kind + "=" + optional.address
		}
	}
	return s
}
