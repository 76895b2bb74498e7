// Package testbed is the real processes of a run and what is done to them: nodes
// are killed, paused, wiped and copied, their disks lose power, fill and freeze, their
// clocks are skewed, and the links between them are cut.
//
// Each node may have a network namespace of its own, and a disk of its own: both
// want Linux and root. Without, the links between nodes go through proxies in
// this process. Everything that is made is removed by Close.
//
// Start reading at cluster.go; then proxy.go or netns_linux.go (links), disks.go,
// store.go, copies.go, disksnapshot.go, clock.go, and machines.go and operator.go (changes of the members).
package testbed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/model/mutation/active"
)

// Options say what a cluster is made of.
type Options struct {
	Program string   // ticketd
	Dir     string   // everything goes under it; it must be there
	Nodes   int      // 3 or 5
	Netns   bool     // each node in a network namespace of its own; else links go through proxies
	Disks   bool     // each node's store on a disk of its own
	Clocks  bool     // clocks can be skewed
	Args    []string // for each node's serve
	Bug     string   // the mutation to enable; Program must be a mutant build
	TLS     bool     // members use mutual TLS
	// MaxLeaseInMemory, if not 0, makes it a cluster in memory with that --max-lease.
	MaxLeaseInMemory time.Duration
	// Waits gives nodes on disk their default waiting period, or that of TICKETD_GRANT_AFTER, except while
	// StartAll founds the cluster. Otherwise they never have one, not even after an outage.
	Waits bool
	// Names: the member list has host names instead of addresses. It requires proxies.
	Names bool
	// OldProgram is another ticketd that nodes can run; see UseOldProgram.
	OldProgram string
	// VaryIOLoops gives the nodes three, two and one I/O loops, in turn. On a small machine
	// they would otherwise all have one.
	VaryIOLoops bool
	// Ticket is the program ticket. If it is set, the members can be changed; see Operator.
	// That requires proxies.
	Ticket string
}

// highest is the highest number that a node can get.
func (opt Options) highest() int {
	if opt.Ticket != "" {
		return nodesMost
	}
	return opt.Nodes
}

// IOLoopsVariable sets a server's number of I/O loops. Unlike the flag, it does no harm to
// a program that does not know it.
const IOLoopsVariable = "TICKETD_IO_LOOPS"

// Secret is the client secret. Off loopback, wire 3 requires at least 16
// bytes.
const Secret = "known to the clients of a run"

// Cluster is the server processes with their links, disks and clocks. Its nodes are
// numbered from 1. Any goroutine may use it, but no two may do something to the
// same node at a time.
type Cluster struct {
	*cluster.Cluster
	dir string
	links
	disks  []*cluster.Disk // by number less one; nil: none
	skewed bool

	waits, inMemory bool

	commands   []cluster.Command // by number less one
	oldProgram string

	copies []atomic.Pointer[cluster.Server] // by number less one; nil: none runs
	saved  [][]savedFile                    // by number less one; see SnapshotDisks

	size     atomic.Int64 // see Size
	machines [][]*machine // by number less one; see makeMachines
	operator *Operator    // nil without Options.Ticket
}

// links lead from each node to each other one.
type links interface {
	// proxyAddrs are where nodes find each other; nil: where they listen. If the members can
	// change, the nodes' first addresses are followed by their second ones.
	proxyAddrs() []string
	hosts() []cluster.Host
	// begin is called when it is known where the nodes listen. back says that for each of
	// proxyAddrs, counted from 1, and returns "" while an address leads nowhere.
	begin(back func(front int) string, dialler identify)
	// Cut silently stops what node from sends to node to, until Heal.
	Cut(from, to int) error
	Heal(from, to int) error
	// Delay holds that traffic back for d. In namespaces, it requires /dev/net/tun.
	Delay(from, to int, d time.Duration) error
	// Reset ends its connections with RST. It requires proxies.
	Reset(from, to int) error
	// Silence makes the connections that from has dialled to to discard everything,
	// for good. New ones work. It requires proxies.
	Silence(from, to int) error
	// Masquerade makes node n's new connections come from ip, an address on loopback, as
	// NAT would. It requires proxies.
	Masquerade(n int, ip string) error
	// Move is Masquerade, and node n is also reached only at ip from now on. The member
	// list still leads to its old address. It requires proxies.
	Move(n int, ip string) error
	// Disturbed counts the bytes delayed, bytes discarded and connections reset so far.
	Disturbed() (delayed, discarded, reset int64)
	// LosePackets drops that share of the packets on all links at random, except on those of the spared nodes.
	// A share of 0 ends that. It requires namespaces.
	LosePackets(percent int, spared ...int) error
	// LostPackets counts those that were dropped since the last call of LosePackets.
	LostPackets() (int64, error)
	close() error
}

// New makes everything and starts nothing. Close removes it again; after an error
// nothing is left.
func New(opt Options) (g *Cluster, err error) {
	g = &Cluster{dir: opt.Dir, skewed: opt.Clocks, waits: opt.Waits, inMemory: opt.MaxLeaseInMemory != 0, oldProgram: opt.OldProgram}
	defer func() {
		if err != nil {
			g, err = nil, errors.Join(err, g.Close())
		}
	}()
	if err := errors.Join(checkDir(opt.Dir), checkBug(opt)); err != nil {
		return g, err
	}
	g.size.Store(int64(opt.Nodes))
	g.copies = make([]atomic.Pointer[cluster.Server], opt.highest())
	g.saved = make([][]savedFile, opt.highest())
	if g.links, err = newLinks(opt); err != nil {
		return g, err
	}
	dirs, err := g.makeDisks(opt)
	if err != nil {
		return g, err
	}
	if err := g.makeCommands(opt); err != nil {
		return g, err
	}
	g.Cluster, err = cluster.New(cluster.Options{
		Commands: g.commands, Dir: opt.Dir, Dirs: dirs, Nodes: opt.Nodes, Wire3: true, Logs: opt.Dir, AdminSecret: Secret,
		ProxyAddrs: g.proxyAddrs(), Hosts: g.hosts(), MaxLeaseInMemory: opt.MaxLeaseInMemory,
	})
	if err != nil {
		return g, err
	}
	if err := g.makeMachines(opt); err != nil {
		return g, err
	}
	dialler := introduced
	if opt.TLS {
		dialler = g.socketOwner
	}
	if opt.Ticket != "" {
		g.operator = newOperator(g, opt.Ticket)
		dialler = g.operator.orJoiner(dialler)
	}
	g.begin(g.behind, dialler)
	return g, nil
}

// ownNames are the files that a cluster creates in its directory, and may remove.
var ownNames = regexp.MustCompile(`^(node\d(\.log|\.links)?|copy\d\.log|snapshot\d|disk\d(\.ext4)?|clock\d(\.next)?|secret|sync|members\.log|(cert|key|ca)\.pem)$`)

// checkDir fails if a file in dir would be overwritten or removed.
func checkDir(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if ownNames.MatchString(entry.Name()) {
			return fmt.Errorf("%s: %w", filepath.Join(dir, entry.Name()), os.ErrExist)
		}
	}
	return err
}

// checkBug fails if a bug is wanted of a program that takes no notice of it. One
// that does will not have a bug without a name that it knows.
func checkBug(opt Options) error {
	if opt.Bug == "" {
		return nil
	}
	probe := exec.Command(opt.Program, "version")
	probe.Env = append(probe.Environ(), active.Variable+"=?")
	out, err := probe.CombinedOutput()
	switch {
	case err == nil:
		return fmt.Errorf("%s has no mutations: run make mutants, and use bin/mutant/ticketd", opt.Program)
	case !strings.Contains(string(out), `no bug "?"`):
		return fmt.Errorf("check whether %s supports mutations: %w: %s", opt.Program, err, out)
	}
	return nil
}

func newLinks(opt Options) (links, error) {
	switch {
	case opt.Netns && opt.Ticket != "":
		return nil, errNoProxies // ticket could not follow the leader: plain HTTP is only on its loopback
	case opt.Netns:
		return newNamespaces(opt.Nodes)
	case opt.Ticket != "":
		return newProxies(nodesMost, machinesPerNode, opt.Names)
	}
	return newProxies(opt.Nodes, 1, opt.Names)
}

// Start starts a node and returns when it says that it is ready, or in memory when it is alive.
func (g *Cluster) Start(n int) error {
	if err := g.thawed(n); err != nil {
		return err
	}
	return g.Cluster.Start(n)
}

// Kill ends a node at once (SIGKILL).
func (g *Cluster) Kill(n int) error {
	if err := g.thawed(n); err != nil {
		return err
	}
	return g.Cluster.Kill(n)
}

// Sync makes one synced write to the disk that holds the cluster's files and disk
// images.
func (g *Cluster) Sync() error {
	f, err := os.Create(filepath.Join(g.dir, "sync"))
	if err != nil {
		return err
	}
	_, err = f.WriteString("x")
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
}

// Close kills what runs, and removes all but the nodes' logs, and their stores
// where they have no disks of their own. It may be called again.
func (g *Cluster) Close() error {
	var errs []error
	for _, d := range g.disks {
		errs = append(errs, d.Thaw()) // or a process could not even be killed
	}
	if g.Cluster != nil {
		errs = append(errs, g.Cluster.Close())
	}
	for _, m := range slices.Concat(g.machines...) {
		errs = append(errs, m.RemoveMarks())
	}
	for i := range g.copies {
		errs = append(errs, g.RemoveCopy(i+1))
	}
	if g.links != nil {
		errs = append(errs, g.links.close())
	}
	for _, d := range g.disks {
		errs = append(errs, d.Close())
	}
	return errors.Join(errs...)
}

// Missing says what this process lacks for "netns", "nftables", "disks" or "wall-clock"; ""
// if it lacks nothing.
func Missing(what string) string {
	switch what {
	case "netns":
		return missingForNamespaces()
	case "nftables":
		return missingForLosses()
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
