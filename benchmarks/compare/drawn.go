package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"ticketing/benchmarks/clients/go/group"
)

// What docs/SIZING.md promises for members with two processors.
const (
	sizingClients        = 5000
	sizingKeys           = 1_000_000
	sizingLocksPerSecond = 10_000
	// sizingRenewalsPerSecond is half of the throughput of three members, where a renewal costs half a pair.
	sizingRenewalsPerSecond = 140_000
	// sizingCommits is how many commits a third of a lease must have room for, besides the renewals.
	sizingCommits = 10
)

const (
	// drawnRenewalsPerSecond allows for the Go clients, which take half of the processors that the members share
	// with them. With more, all builds lose locks, and there is nothing to compare.
	drawnRenewalsPerSecond = sizingRenewalsPerSecond / 2
	// drawnCommit is what a commit may take beside a flood, without the round trip to a far member.
	drawnCommit = 50 * time.Millisecond
	// drawnReconnect is how much each client prolongs a reconnect storm. No load uses TLS, but one process plays
	// thousands of clients on a fraction of a processor. That takes about as long as docs/SIZING.md plans for TLS.
	drawnReconnect = 1200 * time.Microsecond
	// drawnElectionTimeout is over five times the longest round trip, and over twice the longest stall.
	drawnElectionTimeout = 1500 * time.Millisecond
	// drawnFixedLease outlasts any run.
	drawnFixedLease = 20 * time.Minute
)

// ingredients are what a drawn load may have besides its holders and callers.
type ingredients struct {
	hotKeys, job, quotas, farMember, stalls, restart bool
}

// drawScenarios draws two loads. Each ingredient is in at least one of them.
func drawScenarios(seed uint64) (scenarios []scenario) {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	var first, second ingredients
	d.deal(&first.hotKeys, &second.hotKeys)
	d.deal(&first.job, &second.job)
	d.deal(&first.quotas, &second.quotas)
	d.deal(&first.farMember, &second.farMember)
	d.deal(&first.stalls, &second.stalls)
	d.deal(&first.restart, &second.restart)
	for i, with := range []ingredients{first, second} {
		s := d.scenario(with)
		for !s.isWithinSizing() {
			s = d.scenario(with)
		}
		s.name = fmt.Sprint("drawn-", i+1)
		scenarios = append(scenarios, s)
	}
	return scenarios
}

type dice struct{ *rand.Rand }

// deal sets the first, the second or both.
func (d dice) deal(first, second *bool) {
	choice := d.IntN(3)
	*first = choice != 0
	*second = choice != 1
}

// between returns a number from least to most. Each order of magnitude is equally likely.
func (d dice) between(least, most int) int {
	return int(math.Round(float64(least) * math.Pow(float64(most)/float64(least), d.Float64())))
}

func (d dice) seconds(least, most int) time.Duration {
	return time.Duration(d.between(least, most)) * time.Second
}

func (d dice) millis(least, most int) time.Duration {
	return time.Duration(d.between(least, most)) * time.Millisecond
}

func (d dice) coin() bool { return d.IntN(2) == 0 }

func (d dice) secretName() string {
	if d.coin() {
		return firstName
	}
	return secondName
}

// holders spreads about so many locks over at most so many clients.
func (d dice) holders(name string, locks, clientsMax int) group.Group {
	clients := d.between(1, clientsMax)
	return group.Group{Name: name, Kind: group.Holders, SecretName: d.secretName(), Clients: clients, PerClient: locks / clients}
}

// scenario may exceed what docs/SIZING.md promises.
func (d dice) scenario(with ingredients) scenario {
	fixed := d.holders("fixed-holders", d.between(10_000, sizingKeys), 100)
	fixed.Lease = drawnFixedLease

	large := d.holders("large-holders", d.between(60_000, sizingKeys), 1000)
	large.Lease = d.seconds(20, 30)
	large.Renewed = true
	large.KeyBytes = d.between(24, 128)

	small := group.Group{Name: "small-holders", Kind: group.Holders, SecretName: d.secretName(), Clients: d.between(1, sizingClients), PerClient: d.between(1, 5),
		Lease: d.seconds(3, 10), Renewed: true}

	callers := group.Group{Name: "callers", Kind: group.Callers, SecretName: d.secretName(), Clients: d.between(1, 64), PerClient: d.between(1, 16),
		Lease: d.seconds(10, 60), Renewed: d.coin(), Pause: d.millis(5, 100)}

	s := scenario{groups: []group.Group{fixed, large, small, callers}, electionTimeout: drawnElectionTimeout}
	s.length = large.Lease + 3*eventDelay
	if with.hotKeys {
		hot := group.Group{Name: "hot-callers", Kind: group.Callers, SecretName: d.secretName(), Clients: d.between(4, 32), PerClient: d.between(1, 4),
			Lease: d.seconds(10, 60), Renewed: d.coin(), HotKeys: d.between(1, 3), RoundTrip: d.millis(2, 50)}
		s.groups = append(s.groups, hot)
	}
	if with.job {
		job := group.Group{Name: "job", Kind: group.Job, SecretName: d.secretName(), Clients: d.between(50, 800), PerClient: d.between(20, 200),
			Lease: 10 * time.Second}
		if with.quotas && d.coin() {
			job.SecretName = limitedName
		}
		s.groups = append(s.groups, job)
	}
	if with.quotas {
		s.quotas = tightQuotas(s.groups)
	}
	if with.farMember {
		s.farMember = d.millis(10, 200)
	}
	if with.stalls {
		s.stalls = stalls{length: d.millis(20, 300), rest: d.millis(100, 2000)}
	}
	if with.restart {
		s.event = restartLeader
	}
	return s
}

// tightQuotas leave each secret's name little more than it needs, and limitedName less.
func tightQuotas(groups []group.Group) map[string]quota {
	quotas := map[string]quota{}
	for _, g := range groups {
		q := quotas[g.SecretName]
		q.keys += keysNeeded(g)
		if g.SecretName == limitedName {
			q.keys = g.Size() / 4
		}
		q.waiters = max(q.waiters, 1) // 0 would mean no limit
		if g.HotKeys > 0 {
			q.waiters += keysNeeded(g)
		}
		quotas[g.SecretName] = q
	}
	return quotas
}

// keysNeeded allows for what callers and jobs leave behind when the leader changes.
func keysNeeded(g group.Group) int {
	if g.Kind == group.Holders {
		return g.Size()
	}
	return 2 * g.Size()
}

// isWithinSizing reports whether docs/SIZING.md promises that two processors serve the load, and lose no lock.
func (s scenario) isWithinSizing() bool {
	var clients, keys int
	var locksPerSecond float64
	renewedLocks := map[string]int{} // by the secret's name, for all names
	for _, g := range s.groups {
		clients += g.Clients
		keys += keysNeeded(g)
		if g.Pause > 0 {
			locksPerSecond += float64(g.Size()) / g.Pause.Seconds()
		}
		renewed := 0
		if g.Renewed {
			renewed = g.Size()
		}
		renewedLocks[g.SecretName] += renewed
	}
	if clients > sizingClients || keys > sizingKeys || locksPerSecond > sizingLocksPerSecond {
		return false
	}
	// The rest follows "Leases under overload" and "Reconnecting" in docs/SIZING.md.
	delay := sizingCommits * (drawnCommit + s.farMember)
	if s.event == restartLeader { // it comes before the clients have connected to every member
		delay += time.Duration(clients) * drawnReconnect
	}
	renewalsPerSecond := drawnRenewalsPerSecond / float64(len(renewedLocks))
	for _, g := range s.groups {
		needed := delay.Seconds() + float64(renewedLocks[g.SecretName])/renewalsPerSecond
		if g.Renewed && g.Lease.Seconds()/3 <= needed {
			return false
		}
	}
	return true
}
