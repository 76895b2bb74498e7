package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ticketing/benchmarks/clients/go/group"
)

// scenario is one of the guard's loads: groups of clients on three members with a rights file, and what
// happens to those members. At first, member 1 leads.
type scenario struct {
	name   string
	groups []group.Group
	quotas map[string]quota // by the secret's name
	// length is that of the measurement, which begins when all holders have their locks. A lock that is
	// not renewed after the event must be lost by its end, so it outlasts eventDelay and each holder's renewed lease.
	length time.Duration

	// earlierPairs are made before the groups start: see scenarioRun.makeEarlierPairs.
	earlierPairs int

	// maxLeaseInMemory, if not 0, makes it a cluster in memory with that --max-lease. Each run first waits that long.
	maxLeaseInMemory time.Duration
	// storesInMemory makes syncs free. Three members on one disk wait for each other's, which would hide short delays.
	storesInMemory  bool
	electionTimeout time.Duration // 0: the default
	farMember       time.Duration // the round trip between member 3 and the others
	stalls          stalls
	event           event
}

// quota limits a secret's name.
type quota struct{ keys, waiters int }

// stalls pause a follower for length, and after rest the other one, throughout the measurement. The zero value pauses none.
type stalls struct{ length, rest time.Duration }

// event is what an operator does, eventDelay after the measurement has begun.
type event string

const (
	noEvent       event = ""
	restartLeader event = "the leader is restarted"
	stopNeighbour event = "member 2 is stopped"

	eventDelay = time.Second
)

// The secrets' names of the fixed loads and the drawn ones.
const (
	firstName  = "team-a"
	secondName = "team-b"
	// limitedName belongs to a job that runs into its quota.
	limitedName = "limited"
)

// pairsForALongLog write about 300 MB of log with long keys. That is more than all the memory of a member that cuts its log.
const pairsForALongLog = 1_000_000

// fixedScenarios cover the loads in which a release was worse than the one before it, and a cluster in memory.
var fixedScenarios = []scenario{
	{
		// After a change of leader, the clients renew all their locks at once. That must be cheap,
		// and the small holder must not wait for the large ones. Its lease is shorter than their burst.
		name: "renewal-burst",
		groups: []group.Group{
			{Name: "large-holders", Kind: group.Holders, SecretName: firstName, Clients: 1000, PerClient: 500, Lease: 30 * time.Second, Renewed: true},
			{Name: "small-holder", Kind: group.Holders, SecretName: firstName, Clients: 1, PerClient: 5, Lease: 2 * time.Second, Renewed: true},
		},
		event:  restartLeader,
		length: 33 * time.Second,
	},
	{
		// A commit needs only the faster follower, so the caller should not notice the stalls. It rests
		// between its pairs, so that far more than one in a hundred meets the beginning of a stall.
		name: "stalling-follower",
		groups: []group.Group{
			{Name: "caller", Kind: group.Callers, SecretName: firstName, Clients: 1, PerClient: 1, Lease: 30 * time.Second, Renewed: true,
				Pause: 2 * time.Millisecond},
		},
		storesInMemory: true,
		stalls:         stalls{length: 15 * time.Millisecond, rest: 10 * time.Millisecond},
		length:         5 * time.Second,
	},
	{
		// A hand-off should take one round trip, also after a long wait for a lease that is not renewed.
		name: "fixed-lease-queue",
		groups: []group.Group{
			{Name: "callers", Kind: group.Callers, SecretName: firstName, Clients: 1, PerClient: 8, Lease: time.Minute,
				HotKeys: 1, RoundTrip: 100 * time.Millisecond},
		},
		length: 5 * time.Second,
	},
	{
		// Each commit now takes a long round trip. The leader must not take that for congestion.
		name: "far-member-left",
		groups: []group.Group{
			{Name: "holder", Kind: group.Holders, SecretName: firstName, Clients: 1, PerClient: 20_000, Lease: 9 * time.Second, Renewed: true, KeyBytes: 120},
		},
		electionTimeout: 1500 * time.Millisecond,
		farMember:       300 * time.Millisecond,
		event:           stopNeighbour,
		length:          15 * time.Second,
	},
	{
		// The holder's one connection needs more than the share of each of the job's, also while it releases other locks.
		name: "many-locks-beside-job",
		groups: []group.Group{
			{Name: "holder", Kind: group.Holders, SecretName: firstName, Clients: 1, PerClient: 10_000, Lease: 10 * time.Second, Renewed: true,
				Pause: 100 * time.Millisecond},
			{Name: "job", Kind: group.Job, SecretName: firstName, Clients: 800, PerClient: 20, Lease: time.Minute},
		},
		earlierPairs:    pairsForALongLog,
		electionTimeout: 2 * time.Second,
		length:          15 * time.Second,
	},
	{
		// The leader hands over, and gets its vote back in two more leader changes. None of the three should cost a lock,
		// or stop the grants for long. The election timeout is so long that waiting for it even once counts as worse.
		name: "restart-in-memory",
		groups: []group.Group{
			{Name: "holders", Kind: group.Holders, SecretName: firstName, Clients: 100, PerClient: 200, Lease: 10 * time.Second, Renewed: true},
			{Name: "callers", Kind: group.Callers, SecretName: firstName, Clients: 4, PerClient: 1, Lease: 10 * time.Second, Renewed: true,
				Pause: 5 * time.Millisecond},
		},
		earlierPairs:     pairsForALongLog,
		maxLeaseInMemory: 10 * time.Second,
		electionTimeout:  2 * time.Second,
		event:            restartLeader,
		length:           15 * time.Second,
	},
}

// String has a line for the members, and one for each group.
func (s scenario) String() string {
	facts := []string{fmt.Sprintf("%s, for %v", s.name, s.length)}
	if s.maxLeaseInMemory > 0 {
		facts = append(facts, fmt.Sprintf("in memory, with --max-lease %v", s.maxLeaseInMemory))
	}
	if s.earlierPairs > 0 {
		facts = append(facts, fmt.Sprintf("after %d earlier pairs", s.earlierPairs))
	}
	if s.farMember > 0 {
		facts = append(facts, fmt.Sprintf("member 3 is %v away", s.farMember))
	}
	if s.stalls.length > 0 {
		facts = append(facts, fmt.Sprintf("a follower stalls for %v in every %v", s.stalls.length, s.stalls.length+s.stalls.rest))
	}
	if s.event != noEvent {
		facts = append(facts, string(s.event))
	}
	for _, name := range slices.Sorted(maps.Keys(s.quotas)) {
		facts = append(facts, fmt.Sprintf("%s may have %d keys and %d waiters", name, s.quotas[name].keys, s.quotas[name].waiters))
	}
	lines := []string{strings.Join(facts, "; ")}
	for _, g := range s.groups {
		lines = append(lines, g.String())
	}
	return strings.Join(lines, "\n    ")
}
