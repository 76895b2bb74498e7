package testbed

import (
	"context"
	"net"
	"sync/atomic"

	"ticketing/test/kit/cluster"
)

const (
	// nodesMost is how many voters a cluster can have.
	nodesMost = 5
	// machinesPerNode: if the members can change, a node has a home and a machine to move to.
	machinesPerNode = 2
)

// machine is a set of addresses for a node. All are chosen before the run, so that the clients
// and the proxies know them.
type machine struct {
	*cluster.Machine
	// vacant means that its proxy leads nowhere, so that a member which still dials it fails.
	vacant atomic.Bool
}

// makeMachines gives each node its home and, if the members can change, a second machine.
func (g *Cluster) makeMachines(opt Options) error {
	for n := 1; n <= opt.highest(); n++ {
		if n > opt.Nodes {
			m, err := g.NewMachine(cluster.Site{ProxyAddr: g.proxyAddrs()[n-1], Command: g.commands[n-1]})
			if err != nil {
				return err
			}
			g.Vacate(n, m)
		}
		g.machines = append(g.machines, []*machine{{Machine: g.Machine(n)}})
	}
	for i := 0; i < nodesMost && opt.Ticket != ""; i++ {
		m, err := g.NewMachine(cluster.Site{ProxyAddr: g.proxyAddrs()[nodesMost+i]})
		if err != nil {
			return err
		}
		// Only the listed addresses differ. A node that moves while it runs keeps its store, its
		// log, and the port behind its proxy, which a flag has fixed.
		away := *g.Machine(i + 1)
		away.Addresses = m.Addresses
		g.machines[i] = append(g.machines[i], &machine{Machine: &away})
		g.machines[i][1].vacant.Store(true)
	}
	return nil
}

// behind returns where the proxy with that number forwards to, or "".
func (g *Cluster) behind(front int) string {
	m := g.machines[(front-1)%len(g.machines)][(front-1)/len(g.machines)]
	if m.vacant.Load() {
		return ""
	}
	return m.PeerListen
}

// Size is the number of nodes that the cluster was made with, unless Operator.Announce has changed
// it. While the members change, some of the nodes up to that number may be none.
func (g *Cluster) Size() int { return int(g.size.Load()) }

// Addr is where clients connect to node n when it is at home.
func (g *Cluster) Addr(n int) string { return g.machines[n-1][0].Client }

// AllAddrs are all client addresses that the nodes can have, those of their homes first.
func (g *Cluster) AllAddrs() (addrs []string) {
	for i := range g.machines[0] {
		for _, ofNode := range g.machines {
			addrs = append(addrs, ofNode[i].Client)
		}
	}
	return addrs
}

// NodesByAddr returns the node of each of AllAddrs.
func (g *Cluster) NodesByAddr() map[string]int {
	nodes := map[string]int{}
	for i, addr := range g.AllAddrs() {
		nodes[addr] = i%len(g.machines) + 1
	}
	return nodes
}

// Dial connects to node n for wire 2.
func (g *Cluster) Dial(ctx context.Context, n int) (net.Conn, error) {
	return g.dial(ctx, n, func(m *machine) string { return m.Client })
}

// DialWire3 is Dial for wire 3.
func (g *Cluster) DialWire3(ctx context.Context, n int) (net.Conn, error) {
	return g.dial(ctx, n, func(m *machine) string { return m.Wire3 })
}

// DialHTTP connects to node n's HTTP address from the node's own host, as plain HTTP calls must.
func (g *Cluster) DialHTTP(ctx context.Context, n int) (net.Conn, error) {
	return g.dial(ctx, n, func(m *machine) string { return m.HTTP })
}

// dial tries each machine of a node, since a client is not told when the node moves.
func (g *Cluster) dial(ctx context.Context, n int, address func(*machine) string) (conn net.Conn, err error) {
	for _, m := range g.machines[n-1] {
		err = m.Host.Enter(func() error {
			conn, err = new(net.Dialer).DialContext(ctx, "tcp", address(m))
			return err
		})
		if err == nil {
			break
		}
	}
	return conn, err
}
