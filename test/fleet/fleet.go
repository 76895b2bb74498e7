package fleet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"ticketing/test/process"
)

// Options say what a fleet is made of.
type Options struct {
	Program string   // ticketd
	Dir     string   // the nodes' data goes into directories under it,
	Dirs    []string // or into these, one for each node
	Nodes   int      // 3 or 5
	TLS     bool     // each node has an address for clients by TLS, too
	Wire3   bool     // each node has an address for clients on wire 3, too
	Args    []string // for each node's serve, besides its own
	Env     []string // for each process, besides this one's
	Logs    string   // a directory for all that each node says; empty: only the end is kept
	// Fronts are where members find each other, node 1 first, if something stands
	// before them: then each listens elsewhere, at Back.
	Fronts []string
	// Places are where the nodes run, node 1 first, if not on this machine's
	// loopback.
	Places []Place
}

// Place is a machine, as far as the network goes.
type Place interface {
	// Host is its address.
	Host() string
	// Enter calls f there, on this goroutine: what f starts or dials begins there.
	Enter(f func() error) error
}

// Fleet is a cluster on this machine. Its nodes are numbered from 1.
type Fleet struct {
	opt   Options
	nodes []*node // by number less one
	http  *http.Client
}

// clusterName is what all fleets are called: they share no ports.
const clusterName = "fleet"

// New chooses the addresses and makes the stores. It starts nothing.
func New(opt Options) (*Fleet, error) {
	f := &Fleet{opt: opt, http: http.DefaultClient}
	if opt.Places != nil {
		f.http = &http.Client{Transport: &http.Transport{DialContext: f.dialPlace}}
	}
	ports, err := process.FreePorts(addressesPerNode * opt.Nodes)
	if err != nil {
		return nil, err
	}
	for i := range opt.Nodes {
		f.nodes = append(f.nodes, f.node(i, ports[addressesPerNode*i:]))
	}
	for i := range f.nodes {
		if err := f.Init(i+1, false); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func (f *Fleet) node(i int, ports []int) *node {
	n := &node{number: i + 1, dir: filepath.Join(f.opt.Dir, "node"+strconv.Itoa(i+1))}
	host := "127.0.0.1"
	if f.opt.Places != nil {
		n.place = f.opt.Places[i]
		host = n.place.Host()
	}
	address := func(host string, k int) string { return net.JoinHostPort(host, strconv.Itoa(ports[k])) }
	n.client, n.back = address(host, 0), address(host, 1)
	if f.opt.TLS {
		n.tls = address(host, 3)
	}
	if f.opt.Wire3 {
		n.wire3 = address(host, 4)
	}
	n.http = address("127.0.0.1", 2) // of the place: off loopback it would want a secret
	n.peer = n.back
	if f.opt.Fronts != nil {
		n.peer = f.opt.Fronts[i]
	}
	if f.opt.Dirs != nil {
		n.dir = f.opt.Dirs[i]
	}
	if f.opt.Logs != "" {
		n.log.File = filepath.Join(f.opt.Logs, fmt.Sprintf("node%d.log", n.number))
	}
	return n
}

// Dial opens a connection to a node, as a client does. Any goroutine.
func (f *Fleet) Dial(ctx context.Context, number int) (net.Conn, error) {
	return f.dial(ctx, f.nodes[number-1].client)
}

// DialWire3 is Dial for clients on wire 3, if Options.Wire3 says that there are any.
func (f *Fleet) DialWire3(ctx context.Context, number int) (net.Conn, error) {
	return f.dial(ctx, f.nodes[number-1].wire3)
}

func (f *Fleet) dial(ctx context.Context, address string) (net.Conn, error) {
	if f.opt.Places != nil {
		return f.dialPlace(ctx, "tcp", address)
	}
	var d net.Dialer
	return d.DialContext(ctx, "tcp", address)
}

// dialPlace dials a node's address from where the node is.
func (f *Fleet) dialPlace(ctx context.Context, network, address string) (c net.Conn, err error) {
	for _, n := range f.nodes {
		if address == n.http || address == n.client || address == n.wire3 {
			err = n.place.Enter(func() error {
				var d net.Dialer
				c, err = d.DialContext(ctx, network, address)
				return err
			})
			return c, err
		}
	}
	return nil, fmt.Errorf("no node is at %s", address)
}

// Init makes a node's store; with join, one that is to take an earlier one's
// place.
func (f *Fleet) Init(number int, join bool) error {
	n := f.nodes[number-1]
	args := []string{"init", "--data-dir", n.dir, "--cluster", clusterName, "--node", strconv.Itoa(number)}
	if join {
		args = append(args, "--join")
	}
	for _, m := range f.nodes {
		member := fmt.Sprintf("%d=%s,%s,http=%s", m.number, m.client, m.peer, m.http)
		if m.tls != "" {
			member += ",tls=" + m.tls
		}
		if m.wire3 != "" {
			member += ",wire3=" + m.wire3
		}
		args = append(args, "--member", member)
	}
	out, err := f.command(args...).CombinedOutput()
	said := strings.Fields(string(out))
	if err == nil && (len(said) < 2 || said[0] != "store") {
		err = errors.New("its id is not said")
	}
	if err != nil {
		return fmt.Errorf("make the store of node %d: %w: %s", number, err, strings.TrimSpace(string(out)))
	}
	n.store = said[1]
	return nil
}

func (f *Fleet) command(args ...string) *exec.Cmd {
	cmd := exec.Command(f.opt.Program, args...)
	cmd.Env = append(cmd.Environ(), f.opt.Env...)
	return cmd
}

// Size is the number of nodes.
func (f *Fleet) Size() int { return len(f.nodes) }

// Addrs are where clients connect, node 1 first.
func (f *Fleet) Addrs() []string {
	var addrs []string
	for _, n := range f.nodes {
		addrs = append(addrs, n.client)
	}
	return addrs
}

// AddrsTLS are where clients connect by TLS, if Options.TLS says so, node 1 first.
func (f *Fleet) AddrsTLS() []string {
	var addrs []string
	for _, n := range f.nodes {
		addrs = append(addrs, n.tls)
	}
	return addrs
}

// AddrsWire3 are where clients on wire 3 connect, if Options.Wire3 says so, node 1
// first.
func (f *Fleet) AddrsWire3() []string {
	var addrs []string
	for _, n := range f.nodes {
		addrs = append(addrs, n.wire3)
	}
	return addrs
}

// HTTP is a node's HTTP address.
func (f *Fleet) HTTP(number int) string { return f.nodes[number-1].http }

// Back is where a node listens for other members.
func (f *Fleet) Back(number int) string { return f.nodes[number-1].back }

// Dir is where a node keeps its data.
func (f *Fleet) Dir(number int) string { return f.nodes[number-1].dir }

// Log is the end of what a node has said.
func (f *Fleet) Log(number int) string { return f.nodes[number-1].log.String() }

// Start starts a node and returns when it says that it is ready. args come
// after Options.Args.
func (f *Fleet) Start(number int, args ...string) error {
	n := f.nodes[number-1]
	all := []string{"serve", "--cluster", clusterName, "--data-dir", n.dir}
	if n.peer != n.back {
		all = append(all, "--listen-peer", n.back)
	}
	if n.place != nil {
		all = append(all, "--insecure") // nobody else is on that network
	}
	all = append(append(all, f.opt.Args...), args...)
	return n.start(f.command(all...))
}

// StartAll starts every node.
func (f *Fleet) StartAll() error {
	for i := range f.nodes {
		if err := f.Start(i + 1); err != nil {
			return err
		}
	}
	return nil
}

// Close kills what still runs.
func (f *Fleet) Close() error {
	var errs []error
	for _, n := range f.nodes {
		if n.running() != nil {
			errs = append(errs, f.Kill(n.number))
		}
	}
	if f.opt.Places != nil {
		f.http.CloseIdleConnections()
	}
	return errors.Join(errs...)
}
