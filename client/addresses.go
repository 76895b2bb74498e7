package client

import (
	"fmt"
	"net"
	"slices"
)

// SetAddresses replaces the addresses that were given to Dial, for a program that learns of a
// change of the cluster's members while it runs. A Client that knows all members by one DNS
// name does not need it.
//
// Locks and pending requests are not affected: a connection to a server that is no longer listed
// is used until it ends. The addresses of WithWire3 and of the HTTP API stay as they are. The only
// error is ErrArgument.
func (c *Client) SetAddresses(addrs []string) error { return c.main.setAddresses(addrs) }

func (p *pool) setAddresses(addrs []string) error {
	if len(addrs) == 0 {
		return invalid("no server address")
	}
	for _, addr := range addrs {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return fmt.Errorf("%w: %w (expected host:port)", ErrArgument, err)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addrs = slices.Clone(addrs)
	for _, addr := range addrs {
		if p.nodes[addr] == nil {
			p.nodes[addr] = &node{addr: addr}
		}
	}
	signal(p.serversChanged)
	return nil
}

// addresses returns the current list, which the caller must not change.
func (p *pool) addresses() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.addrs
}

// knows reports whether addr was given to the Client, which dials no others.
func (p *pool) knows(addr string) bool { return slices.Contains(p.addresses(), addr) }
