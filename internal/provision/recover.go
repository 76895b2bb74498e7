package provision

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/lock"
	"ticketing/storage"
)

// unseenGrants is how many grants the survivor may have missed without a token being issued twice,
// even if the clock is no help.
const unseenGrants = 1 << 32

// FloorAfter returns what the tokens of a recovered cluster start above, if the survivor knows of none above counter.
//
// A clock that has passed counter is believed, and the floor then stays behind seedAtFirstGrant, which is its seed
// at the end of the waiting period. A later founding has only the clock to go by, so tokens that ran ahead of it
// would be issued again. The waiting period is thus also the margin for missed grants, if the clock is wrong after all.
func FloorAfter(counter, clockSeed, seedAtFirstGrant uint64) uint64 {
	floor := counter + min(unseenGrants, lock.TokenMax-counter)
	if clockSeed > counter {
		return min(floor, seedAtFirstGrant)
	}
	return floor
}

// Recovery says how a survivor begins a new cluster after the loss of a majority. It keeps no
// locks: the survivor may lack grants, releases and renewals, so no key is known to be free, and
// renewing a holder that it remembers could make a second one.
type Recovery struct {
	GrantAfter time.Duration
	TokenFloor uint64
	// ClockSeed is where the wall clock says that tokens start now, and SeedAtFirstGrant where they do after GrantAfter.
	ClockSeed, SeedAtFirstGrant uint64
	// IgnoreLongestLease goes on although the store knows of a lease that is longer than GrantAfter.
	IgnoreLongestLease bool
	// Force does so too, and also if the store may be the wrong one (see checkFitness).
	Force  bool
	DryRun bool
	// Gone are the members that the operator knows to be stopped for good. It counts only for those
	// that can't be checked.
	Gone []consensus.NodeID
	// Probe checks a peer address. It is called concurrently.
	Probe func(address string) Finding
	// Probed is told the result for each address of another member, before any refusal.
	Probed func(consensus.Member, Finding)
	// Found is told the longest lease that the survivor knows, or why it can't tell. That comes
	// before any refusal, so that an operator who tries a value learns a better one.
	Found func(longest Lease, unreadable error)
}

// Run sets the store in dir aside, and creates the store of the new cluster's only member. already
// is set if an earlier Run has done that, and the member has not been started since.
func (r Recovery) Run(fs vfs.FS, dir string) (next *memberlist.List, already bool, err error) {
	store, err := r.take(fs, dir)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	if store.Identity().Mode != storage.ModeCluster {
		return nil, false, fmt.Errorf("%s: this is a standalone server's store; if it is damaged or an old copy, "+
			"move it away and start with `ticketd serve --grant-after DURATION`", dir)
	}
	old, err := examine(store)
	if err != nil {
		return nil, false, err
	}
	if old.isUnusedSuccessor() && old.GrantAfter == r.GrantAfter && old.TokenFloor >= r.TokenFloor {
		return old.List, true, nil
	}
	r.Found(old.longestLease, old.unreadable)
	if err := checkUnclaimed(fs, dir, storage.ID(old.Store)); err != nil {
		return nil, false, err
	}
	overridden, err := memberlist.Overridden(fs, dir)
	if err != nil {
		return nil, false, err
	}
	if err := r.checkAlone(old.others(overridden)); err != nil {
		return nil, false, err
	}
	if err := r.checkKnowledge(old); err != nil && !r.Force {
		return nil, false, err
	}
	next = old.Successor(old.addresses())
	next.ID = old.clusterID.Successor(next.ID)
	for _, list := range old.lists { // the identity of a store from "init --join" has no generation
		next.Generation = max(next.Generation, list.Generation+1)
	}
	next.GrantAfter = r.GrantAfter
	next.TokenFloor = max(r.TokenFloor, old.TokenFloor, FloorAfter(old.tokenCounter, r.ClockSeed, r.SeedAtFirstGrant))
	if r.DryRun {
		return next, false, nil
	}
	return next, false, store.Supersede(next.Identity())
}

func (r Recovery) take(fs vfs.FS, dir string) (*storage.Stopped, error) {
	if !r.DryRun {
		if err := storage.FinishSuperseding(dir, options(fs)); err != nil {
			return nil, err
		}
	}
	store, err := storage.Take(dir, options(fs))
	if missing, ok := errors.AsType[*storage.Error](err); ok && errors.Is(err, storage.ErrMissing) {
		missing.Advice = "a cluster with --memory has no store, and repairs itself; otherwise " +
			"run this on a member that still has its store; if none has, create a new cluster " +
			"with `ticketd serve --members HOSTS --grant-after DURATION`"
	}
	return store, err
}

// checkUnclaimed refuses a store that another cluster has stopped. That cluster's members are on none of its
// lists, so they are not probed. They would go on granting.
func checkUnclaimed(fs vfs.FS, dir string, store storage.ID) error {
	file := storage.ClaimFile(dir, store)
	if _, err := fs.Stat(file); errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return fmt.Errorf("another cluster of this name has dialled this member, and a recovery would grant beside it; "+
		`read "Two clusters of one name" in the manual, and remove %s only if that cluster is the stray one and has been stopped`, file)
}

// checkAlone refuses while another member of the old cluster runs, or may. It might be part of a majority
// that is still alive, or become one, and grant beside the new cluster.
func (r Recovery) checkAlone(others []consensus.Member) error {
	findings := make([]Finding, len(others))
	var probes sync.WaitGroup
	for i, m := range others {
		probes.Go(func() { findings[i] = r.Probe(m.Peer) })
	}
	probes.Wait()
	var answering []string
	var unchecked []consensus.NodeID
	for i, m := range others {
		r.Probed(m, findings[i])
		if findings[i].Presence == Running {
			answering = append(answering, fmt.Sprintf("node %d still answers at %s", m.Node, m.Peer))
		} else if findings[i].Presence == Unknown && !slices.Contains(r.Gone, m.Node) && !slices.Contains(unchecked, m.Node) {
			unchecked = append(unchecked, m.Node)
		}
	}
	if answering != nil {
		return fmt.Errorf("%s; if a majority of the voters can still run, do not recover, but replace the others: start each with an empty data directory and "+
			"`ticketd serve --members`; otherwise stop every old member first", strings.Join(answering, ", and "))
	}
	if err := r.checkGone(others); err != nil || unchecked == nil {
		return err
	}
	flags := ""
	for _, n := range unchecked {
		flags += fmt.Sprint(" --gone ", n)
	}
	return fmt.Errorf("this machine could not check %s, which may still be running; repair this machine's network or name server and try again, "+
		"or make sure in another way that each has stopped for good, and add%s", consensus.NameNodes(unchecked), flags)
}

// checkGone refuses a number that is not another member's, since the operator then has another cluster in mind.
func (r Recovery) checkGone(others []consensus.Member) error {
	var nodes []consensus.NodeID
	for _, m := range others {
		nodes = append(nodes, m.Node)
	}
	slices.Sort(nodes)
	for _, n := range r.Gone {
		if nodes == nil {
			return fmt.Errorf("--gone %d: this store knows of no other member", n)
		} else if !slices.Contains(nodes, n) {
			return fmt.Errorf("--gone %d: besides itself, this store knows only of %s", n, consensus.NameNodes(slices.Compact(nodes)))
		}
	}
	return nil
}

// checkKnowledge returns the doubts that Force overrides, or nil. It names the lease beside any other,
// or an operator who forces that one would never learn of it.
func (r Recovery) checkKnowledge(old *survivor) error {
	return errors.Join(checkFitness(old), r.checkLeases(old))
}

// checkLeases refuses a waiting period that a known lease outlasts. It also names the longest that
// is in use, which an operator who dismisses a released one would otherwise overlook.
func (r Recovery) checkLeases(old *survivor) error {
	if r.IgnoreLongestLease || r.GrantAfter >= old.longestLease.Length {
		return nil
	}
	inUse := "no lease in use would outlast it, but a client may have taken one since"
	if r.GrantAfter < old.longestInUse.Length {
		inUse = fmt.Sprint("the longest lease in use still had ", old.longestInUse)
	}
	return fmt.Errorf("a waiting period of %v is shorter than a lease of %v, so a key could get two holders; at the end of this store's log, %s; "+
		"give a longer --grant-after, or make sure that nobody holds a longer lease and add --ignore-longest-lease", r.GrantAfter, old.longestLease, inUse)
}

// checkFitness returns why this may be the wrong store to recover from, or nil.
func checkFitness(old *survivor) error {
	const useAnother = "recover from another survivor, or make sure of the clock or of --token-floor, and add --force"
	switch {
	case old.unreadable != nil:
		return errors.New("this store knows neither the leases nor the last token, and may lack members that have joined or moved, " +
			"so make sure that none of those runs; " + useAnother)
	case old.retired != consensus.NotRetired:
		return fmt.Errorf("this store is %s, so its cluster may have members that it does not know; "+
			"recover from one of those, or make sure that none runs, and add --force", old.retired)
	case old.isOwnMajority() && !old.isUnusedSuccessor():
		return errors.New("this member is the only voter, so it needs no recovery: start it, and it keeps its locks; " +
			"if its store is an old copy, add --force")
	case old.neverCaughtUp():
		return errors.New("this store has never caught up, so it knows neither the leases nor the last token; " + useAnother)
	}
	return nil
}
