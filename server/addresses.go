package server

import (
	"errors"
	"fmt"
	"net"
	"syscall"

	"ticketing/consensus"
)

// Addresses are where a server listens. An empty one is disabled.
type Addresses struct {
	Listen, TLS     string // clients of wire 2
	Wire3, Wire3TLS string // clients of wire 3
	HTTP, HTTPS     string
	Peer            string // the other members
}

// MemberAddresses returns where a member with these addresses listens.
func MemberAddresses(own consensus.Addresses) Addresses {
	return Addresses{Listen: own.Client, TLS: own.TLS, Wire3: own.Wire3, HTTP: own.HTTP, Peer: own.Peer}
}

// Addresses returns where the server listens, with the ports that the system chose for ":0".
// Peer is as configured.
func (s *Server) Addresses() Addresses {
	return Addresses{
		Listen: addressOf(s.loop.AddrPlain()), TLS: addressOf(s.loop.AddrTLS()),
		Wire3: addressOf(s.loop.AddrWire3()), Wire3TLS: addressOf(s.loop.AddrWire3TLS()),
		HTTP: addressOf(s.web.httpAddr), HTTPS: addressOf(s.web.httpsAddr),
		Peer: s.cfg.Addresses.Peer,
	}
}

func addressOf(a net.Addr) string {
	if a == nil {
		return ""
	}
	return a.String()
}

// OtherPeers returns the addresses at which a member would dial the others in c.Listed.
func (c *Config) OtherPeers() (addresses []string) {
	for _, m := range c.Listed.Members {
		switch {
		case m.Node == c.Member.Self:
		case c.Peers != nil:
			addresses = append(addresses, c.Peers(m)...)
		default:
			addresses = append(addresses, m.Peer)
		}
	}
	return addresses
}

// httpHosts returns the configured names of the HTTP server.
func (c *Config) httpHosts() []string {
	hosts := append([]string{c.Addresses.HTTP}, c.HTTPHosts...)
	if c.Own.HTTP != "" {
		hosts = append(hosts, c.Own.HTTP)
	}
	return hosts
}

// portError adds advice to an error from binding an address.
func portError(err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w: stop the process that uses it, or choose another address", err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w: choose a port above 1023, or give the program CAP_NET_BIND_SERVICE "+
			"(the systemd service also needs PrivateUsers=no for that)", err)
	}
	return err
}
