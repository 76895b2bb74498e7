// Package cluster runs real ticketd processes on this machine for tests, benchmarks
// and the demo: a Cluster whose nodes can be stopped, killed, paused and restarted, a
// standalone Server, or any other Process. It ends only what it started.
//
// It is not part of the Go API.
package cluster

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// Options describe a cluster. Slices with one element per node begin with node 1.
type Options struct {
	Program string   // ticketd
	Args    []string // extra flags of serve
	Env     []string // added to this process's environment
	Nodes   int      // 3 or 5
	Dir     string   // the stores go into directories below it,
	Dirs    []string // or into these, one per node
	Logs    string   // a directory for the complete logs; empty: only their tails are kept
	TLS     bool     // nodes also have an address for TLS clients
	Wire3   bool     // nodes also have an address for wire 3
	// Commands, one per node, replace Program, Args and Env.
	Commands []Command
	// ProxyAddrs are the addresses that members dial, if a proxy is in front of each.
	// The proxy forwards to PeerListenAddr.
	ProxyAddrs []string
	// Hosts are where the nodes run, if not on this machine's loopback.
	Hosts []Host
}

// Command says how a server is run.
type Command struct {
	Program string   // ticketd
	Args    []string // extra flags of serve
	Env     []string // added to this process's environment
}

func (c Command) with(args ...string) *exec.Cmd {
	cmd := exec.Command(c.Program, args...)
	cmd.Env = append(cmd.Environ(), c.Env...)
	return cmd
}

// Host is a machine as far as the network goes, such as a network namespace.
type Host interface {
	// IP is its address.
	IP() string
	// Enter calls f on this goroutine. What f starts or dials originates on the host.
	Enter(f func() error) error
}

type loopback struct{}

func (loopback) IP() string                 { return "127.0.0.1" }
func (loopback) Enter(f func() error) error { return f() }

// Cluster is a set of nodes, numbered from 1. It is safe for concurrent use, but only
// one goroutine at a time may start, stop or configure a given node.
type Cluster struct {
	nodes []*node
}

// Name is the name of every Cluster: they share no ports.
const Name = "fleet"

// New chooses the addresses and creates the stores. It starts nothing.
func New(opt Options) (*Cluster, error) {
	c := &Cluster{}
	for i := range opt.Nodes {
		n, err := newNode(opt, i)
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		if err := c.Init(n.number, false); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func newNode(opt Options, i int) (*node, error) {
	ports, err := FreePorts(5)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprint("node", i+1)
	n := &node{
		number:  i + 1,
		dir:     nth(opt.Dirs, i, filepath.Join(opt.Dir, name)),
		host:    nth[Host](opt.Hosts, i, loopback{}),
		command: nth(opt.Commands, i, Command{opt.Program, opt.Args, opt.Env}),
	}
	address := func(h Host, k int) string { return net.JoinHostPort(h.IP(), strconv.Itoa(ports[k])) }
	n.client, n.peerListen = address(n.host, 0), address(n.host, 1)
	n.peer = nth(opt.ProxyAddrs, i, n.peerListen)
	n.http = address(loopback{}, 2) // any other address would need a secret
	if opt.TLS {
		n.tls = address(n.host, 3)
	}
	if opt.Wire3 {
		n.wire3 = address(n.host, 4)
	}
	if opt.Logs != "" {
		n.log.File = filepath.Join(opt.Logs, name+".log")
	}
	return n, nil
}

func nth[T any](perNode []T, i int, otherwise T) T {
	if perNode == nil {
		return otherwise
	}
	return perNode[i]
}

// Init creates a node's store; with join, one that is to replace an earlier one.
func (c *Cluster) Init(number int, join bool) error {
	n := c.nodes[number-1]
	args := []string{"init", "--data-dir", n.dir, "--cluster", Name, "--node", strconv.Itoa(number)}
	if join {
		args = append(args, "--join")
	}
	for _, m := range c.nodes {
		member := fmt.Sprintf("%d=%s,%s,http=%s", m.number, m.client, m.peer, m.http)
		if m.tls != "" {
			member += ",tls=" + m.tls
		}
		if m.wire3 != "" {
			member += ",wire3=" + m.wire3
		}
		args = append(args, "--member", member)
	}
	out, err := run(n.command.with(args...))
	if err == nil {
		_, id, _ := strings.Cut("\n"+out, "\nstore ") // warnings may come first
		_, err = fmt.Sscan(id, &n.store)
	}
	if err != nil {
		return fmt.Errorf("create the store of node %d: %w", number, err)
	}
	return nil
}

// SetCommand changes how a node is run from its next Init or Start on.
func (c *Cluster) SetCommand(number int, cmd Command) { c.nodes[number-1].command = cmd }

// Size is the number of nodes.
func (c *Cluster) Size() int { return len(c.nodes) }

// Addrs are the client addresses, node 1 first.
func (c *Cluster) Addrs() []string { return c.each(func(n *node) string { return n.client }) }

// AddrsTLS are the addresses for TLS clients; see Options.TLS.
func (c *Cluster) AddrsTLS() []string { return c.each(func(n *node) string { return n.tls }) }

// AddrsWire3 are the addresses for wire 3; see Options.Wire3.
func (c *Cluster) AddrsWire3() []string { return c.each(func(n *node) string { return n.wire3 }) }

func (c *Cluster) each(field func(*node) string) (values []string) {
	for _, n := range c.nodes {
		values = append(values, field(n))
	}
	return values
}

// Host is where a node runs.
func (c *Cluster) Host(number int) Host { return c.nodes[number-1].host }

// HTTP is a node's HTTP address.
func (c *Cluster) HTTP(number int) string { return c.nodes[number-1].http }

// PeerListenAddr is where a node listens for other members.
func (c *Cluster) PeerListenAddr(number int) string { return c.nodes[number-1].peerListen }

// Dir is a node's data directory.
func (c *Cluster) Dir(number int) string { return c.nodes[number-1].dir }

// Store is the id of the store that Init created last for a node.
func (c *Cluster) Store(number int) string { return c.nodes[number-1].store }

// Log is the tail of a node's output, across restarts.
func (c *Cluster) Log(number int) string { return c.nodes[number-1].log.String() }

// LogLines is all of a node's output. It requires Options.Logs.
func (c *Cluster) LogLines(number int) []Line { return c.nodes[number-1].log.Lines() }

// StartAll starts every node.
func (c *Cluster) StartAll() error {
	for _, n := range c.nodes {
		if err := c.Start(n.number); err != nil {
			return err
		}
	}
	return nil
}

// Close kills the nodes that still run.
func (c *Cluster) Close() (err error) {
	for _, n := range c.nodes {
		if p := n.process.Load(); p != nil {
			err = errors.Join(err, p.Kill())
		}
	}
	return err
}
