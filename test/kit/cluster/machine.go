package cluster

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"strconv"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
)

// Site says where a machine is. Its zero value is this machine's loopback, as Options describe it.
type Site struct {
	Host Host
	// ProxyAddr is the address that members dial, if a proxy is in front of it. The proxy
	// forwards to Machine.PeerListen.
	ProxyAddr string
	Dir       string  // for its store; empty: a new directory below Options.Dir
	Command   Command // zero: that of Options
}

// Machine is a place for a node, with its addresses. They are chosen before a node runs there, so
// that clients and proxies can be told first.
type Machine struct {
	consensus.Addresses        // as the member list has them; TLS and Wire3 may be empty
	PeerListen          string // differs from Peer behind a proxy
	Host                Host
	Dir                 string
	Command             Command // may be changed until a node runs there

	name string
}

// Flag returns the value of --address for m.
func (m *Machine) Flag() string { return memberaddr.Format(m.Addresses) }

// portsPerMachine is one for each field of consensus.Addresses.
const portsPerMachine = 5

// NewMachine chooses the addresses for a node that is to join, or to move there.
func (c *Cluster) NewMachine(at Site) (m *Machine, err error) {
	serial := c.machines.Add(1)
	m = &Machine{name: fmt.Sprint("node", serial), Host: at.Host, Command: at.Command}
	m.Dir = cmp.Or(at.Dir, filepath.Join(c.opt.Dir, m.name))
	if m.Command.Program == "" {
		m.Command = Command{Program: c.opt.Program, Args: c.opt.Args, Env: c.opt.Env}
	}
	ports, httpHost := c.sharedPorts, Host(localhost) // HTTP at any other address would need a secret
	if ports != nil {
		m.Host = loopback(fmt.Sprint("127.0.1.", 10+serial))
		httpHost = m.Host
	} else if ports, err = FreePorts(portsPerMachine); err != nil {
		return nil, err
	}
	if m.Host == nil {
		m.Host = localhost
	}
	address := func(h Host, k int) string { return net.JoinHostPort(h.IP(), strconv.Itoa(ports[k])) }
	m.Client, m.PeerListen, m.HTTP = address(m.Host, 0), address(m.Host, 1), address(httpHost, 2)
	m.Peer = cmp.Or(at.ProxyAddr, m.PeerListen)
	if c.opt.TLS {
		m.TLS = address(m.Host, 3)
	}
	if c.opt.Wire3 {
		m.Wire3 = address(m.Host, 4)
	}
	return m, nil
}
