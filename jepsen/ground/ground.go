package ground

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"ticketing/test/cluster"
)

// Options say what a ground is made of.
type Options struct {
	Program string   // ticketd
	Dir     string   // everything goes under it; it must be there
	Nodes   int      // 3 or 5
	Netns   bool     // each node in a network namespace of its own; else links go through proxies
	Disks   bool     // each node's store on a disk of its own
	Clocks  bool     // clocks can be bent
	Args    []string // for each node's serve
	Bug     string   // to be planted; Program must be a build with the tag canary
}

// Secret is what clients of the nodes must know, on both wires: off loopback clients on
// wire 3 want one of 16 bytes at least.
const Secret = "known to the clients of a run"

// Ground is a cluster of processes, and what stands around it. Its nodes are
// numbered from 1. Any goroutine may use it, but no two may do something to the
// same node at a time.
type Ground struct {
	*cluster.Cluster
	dir   string
	links links
	disks []*cluster.Disk // by number less one; nil: none
	bent  bool
}

// links are the ways from each node to each other one.
type links interface {
	// fronts are where nodes find each other; nil: where they listen.
	fronts() []string
	places() []cluster.Host
	// begin is called when it is known where the nodes listen.
	begin(back func(n int) string)
	cut(from, to int) error
	mend(from, to int) error
	close() error
}

// New makes everything and starts nothing. Close removes it again; after an error
// nothing is left.
func New(opt Options) (g *Ground, err error) {
	g = &Ground{dir: opt.Dir, bent: opt.Clocks}
	defer func() {
		if err != nil {
			g, err = nil, errors.Join(err, g.Close())
		}
	}()
	if err := checkBug(opt); err != nil {
		return g, err
	}
	if g.links, err = newLinks(opt); err != nil {
		return g, err
	}
	dirs, err := g.makeDisks(opt)
	if err != nil {
		return g, err
	}
	secret := filepath.Join(opt.Dir, "secret")
	if err := os.WriteFile(secret, []byte(Secret+"\n"), 0o600); err != nil {
		return g, err
	}
	f := cluster.Options{
		Program: opt.Program, Dir: opt.Dir, Dirs: dirs, Nodes: opt.Nodes, Wire3: true, Logs: opt.Dir,
		Args:       append([]string{"--auth-token-file", secret}, opt.Args...),
		ProxyAddrs: g.links.fronts(), Hosts: g.links.places(),
	}
	if opt.Bug != "" {
		f.Env = append(f.Env, bugVariable+"="+opt.Bug)
	}
	if g.Cluster, err = cluster.New(f); err != nil {
		return g, err
	}
	g.links.begin(g.PeerListenAddr)
	return g, g.rightClocks()
}

// bugVariable names the bug to a build that can be made to fail.
const bugVariable = "TICKETD_BUG"

// checkBug fails if a bug is wanted of a program that takes no notice of it. One
// that does will not have a bug without a name that it knows.
func checkBug(opt Options) error {
	if opt.Bug == "" {
		return nil
	}
	probe := exec.Command(opt.Program, "version")
	probe.Env = append(probe.Environ(), bugVariable+"=?")
	out, err := probe.CombinedOutput()
	switch {
	case err == nil:
		return fmt.Errorf("no bug can be planted in %s: build it with -tags canary", opt.Program)
	case !strings.Contains(string(out), `no bug "?"`):
		return fmt.Errorf("ask %s whether a bug can be planted: %w: %s", opt.Program, err, out)
	}
	return nil
}

func newLinks(opt Options) (links, error) {
	if opt.Netns {
		return newNamespaces(opt.Nodes)
	}
	return newProxies(opt.Nodes)
}

// Start starts a node and returns when it says that it is ready.
func (g *Ground) Start(n int) error {
	if err := g.thawed(n); err != nil {
		return err
	}
	return g.Cluster.Start(n, g.clockArgs(n)...)
}

// Kill ends a node at once (SIGKILL).
func (g *Ground) Kill(n int) error {
	if err := g.thawed(n); err != nil {
		return err
	}
	return g.Cluster.Kill(n)
}

// Stop ends a node in the orderly way (SIGTERM): it hands leadership over first.
func (g *Ground) Stop(n int) error {
	if err := g.thawed(n); err != nil {
		return err
	}
	return g.Cluster.Stop(n)
}

// StartAll starts every node.
func (g *Ground) StartAll() error {
	for n := 1; n <= g.Size(); n++ {
		if err := g.Start(n); err != nil {
			return err
		}
	}
	return nil
}

// Sync returns when something more is on the disk that holds all that is the
// ground's, the nodes' own disks too.
func (g *Ground) Sync() error {
	f, err := os.Create(filepath.Join(g.dir, "sync"))
	if err != nil {
		return err
	}
	_, err = f.WriteString("x")
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
}

// Addr is where clients connect to node n.
func (g *Ground) Addr(n int) string { return g.Addrs()[n-1] }

// LogFile has all that node n has said.
func (g *Ground) LogFile(n int) string {
	return filepath.Join(g.dir, "node"+strconv.Itoa(n)+".log")
}

// Cut lets what node from sends to node to go nowhere, without a word, until
// Mend.
func (g *Ground) Cut(from, to int) error { return g.links.cut(from, to) }

// Mend lets what node from sends to node to arrive again.
func (g *Ground) Mend(from, to int) error { return g.links.mend(from, to) }

// Delay holds back what node from sends to node to for d; 0: not any more. It wants
// proxies.
func (g *Ground) Delay(from, to int, d time.Duration) error {
	p, ok := g.links.(*proxies)
	if !ok {
		return errNoProxies
	}
	p.ways[[2]int{from, to}].setDelay(d)
	return nil
}

// Reset ends the connections on which node from sends to node to, by RST. It wants
// proxies.
func (g *Ground) Reset(from, to int) error {
	p, ok := g.links.(*proxies)
	if !ok {
		return errNoProxies
	}
	p.ways[[2]int{from, to}].reset()
	return nil
}

var errNoProxies = errors.New("the nodes are linked without proxies")

// Close kills what runs, and removes all but the nodes' logs, and their stores
// where they have no disks of their own. It may be called again.
func (g *Ground) Close() error {
	var errs []error
	for _, d := range g.disks {
		errs = append(errs, d.Thaw()) // or a process could not even be killed
	}
	if g.Cluster != nil {
		errs = append(errs, g.Cluster.Close())
	}
	if g.links != nil {
		errs = append(errs, g.links.close())
	}
	for _, d := range g.disks {
		errs = append(errs, d.Close())
	}
	return errors.Join(errs...)
}

// Missing says what this process lacks for "netns", "disks" or "wall-clock"; ""
// if it lacks nothing.
func Missing(what string) string {
	switch what {
	case "netns":
		return missingForNamespaces()
	case "disks":
		return cluster.DiskMissing()
	case "wall-clock":
		if os.Geteuid() != 0 {
			return "root, to set the clock"
		}
		return ""
	}
	panic(fmt.Sprintf("BUG: what may be missing for %q?", what))
}
