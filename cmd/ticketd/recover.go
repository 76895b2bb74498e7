package main

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/alecthomas/kong"
	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/internal/provision"
	"ticketing/server"
	"ticketing/storage"
)

type recoverFlags struct {
	DataDir    string         `required:"" type:"path" placeholder:"DIR" help:"Data directory of one surviving member. Stop it and all other old members first."`
	GrantAfter *time.Duration `placeholder:"DURATION" help:"Grant nothing for this long after the start, so that the old leases can end. It must cover the longest lease in use. This or --max-lease is required, and the longer one counts."`
	MaxLease   time.Duration  `placeholder:"DURATION" help:"The --max-lease of the old members, in place of --grant-after. The store does not keep the limit, so give it to \"ticketd serve\" too."`
	TokenFloor uint64         `placeholder:"N" help:"Tokens start above N. They also start above the clock's seed, and up to 2^32 above the last token that this store knows: at least 8 million for each second of the waiting period (default 0)."`
	Gone       []int          `env:"-" placeholder:"N" help:"Member N has stopped for good. Needed for each member that this machine cannot check, as when it has no name server or no route. May be repeated (default: none)."`
	DryRun     bool           `env:"-" help:"Make the checks, and print the longest lease that this store knows and its key, but change nothing."`

	IgnoreLongestLease bool `env:"-" help:"Go on although this store knows of a lease that is longer than --grant-after and --max-lease. First make sure that nobody holds such a lease."`
	Force              bool `env:"-" help:"Go on although this store is damaged, has never caught up, has left its cluster, or is its only voter. Implies --ignore-longest-lease."`
}

// Run begins a new cluster on a survivor of one that has lost its majority.
func (f *recoverFlags) Run(out *output, parsed *kong.Context) error {
	warnOfVariables(out, parsed)
	period, err := f.waitingPeriod()
	if err != nil {
		return err
	}
	if f.TokenFloor > server.TokenFloorMax {
		return usage("--token-floor %d leaves too few tokens: it must be at most %d", f.TokenFloor, server.TokenFloorMax)
	}
	recovery := provision.Recovery{
		GrantAfter: period, TokenFloor: f.TokenFloor, IgnoreLongestLease: f.IgnoreLongestLease, Force: f.Force, DryRun: f.DryRun,
		ClockSeed: server.ClockSeed(0), SeedAtFirstGrant: server.ClockSeed(period),
		Probe: provision.SystemNetwork().Probe,
		Probed: func(m consensus.Member, found provision.Finding) {
			fmt.Fprintf(out.stdout, "node %d at %s %v\n", m.Node, m.Peer, found)
		},
		Found: func(longest provision.Lease, unreadable error) { printLongestLease(out, longest, unreadable) },
	}
	for _, n := range f.Gone {
		if n < 1 || n > consensus.MaxMembers {
			return usage("--gone %d: members are numbered from 1 to %d", n, consensus.MaxMembers)
		}
		recovery.Gone = append(recovery.Gone, consensus.NodeID(n))
	}
	return forOwner(f.DataDir, func() error {
		m, already, err := recovery.Run(vfs.Default, f.DataDir)
		if err == nil {
			f.printResult(out, m, already)
		}
		return err
	})
}

// waitingPeriod returns the longer of --grant-after and --max-lease. Only an explicit --grant-after=0s turns it off.
func (f *recoverFlags) waitingPeriod() (time.Duration, error) {
	var grantAfter time.Duration
	if f.GrantAfter != nil {
		grantAfter = *f.GrantAfter
	} else if f.MaxLease == 0 {
		return 0, usage("--grant-after or --max-lease is required: give the longest lease that any client uses")
	}
	return max(grantAfter, f.MaxLease), checkLeaseFlags(grantAfter, f.MaxLease)
}

func printLongestLease(out *output, longest provision.Lease, unreadable error) {
	switch {
	case unreadable != nil:
		fmt.Fprintf(out.stderr, "ticketd: %v\n", unreadable)
	case longest.Length == 0:
		fmt.Fprintln(out.stdout, "this store knows of no lease, but it has only the recent requests, and may have missed the last")
	default:
		fmt.Fprintf(out.stdout, "the longest lease that this store knows is %v; that may be only the rest of one, "+
			"and clients may use longer ones that it has not seen\n", longest)
	}
}

func (f *recoverFlags) printResult(out *output, m *memberlist.List, already bool) {
	switch {
	case already:
		fmt.Fprintf(out.stdout, "store %s of node %d in cluster %s has already been recovered in %s\n", storage.ID(m.Store), m.Self, m.Cluster, f.DataDir)
	case f.DryRun:
		fmt.Fprintf(out.stdout, "no other member answers, so node %d can begin cluster %s anew; nothing was changed\n", m.Self, m.Cluster)
		return
	default:
		printCreated(out, m, f.DataDir)
	}
	fmt.Fprintf(out.stdout, "it is the only member, holds no locks, grants none for its first %v, and issues tokens above %d\n", m.GrantAfter, m.TokenFloor)
	fmt.Fprintf(out.stdout, "the old store is in %s; never start a server on it\n", filepath.Join(f.DataDir, storage.AsideName(storage.ID(m.Store))))
	fmt.Fprintln(out.stdout, "keep all other old members from starting again, or change the clients' secret: a majority of them that returns would grant locks too")
	printStart(out, m, f.DataDir, "")
	printGrowth(out, m, "")
}
