package sim

import (
	"fmt"

	"ticketing/internal/quota"
)

// greedyName is the secret's name of the only client that reaches its quota.
const greedyName = "greedy"

// drawQuotas gives some teams a quota on waiters that they never reach, so it must not slow them. It may also add a greedy client.
func (r *loadRun) drawQuotas() {
	for team := range r.Names {
		if r.rand.chance(0.3) {
			r.quotas[teamName(team)] = quota.Quota{Waiters: hotKeyWaitersMax}
		}
	}
	if r.rand.chance(0.2) {
		r.addGreedyClient()
	}
	if r.rand.chance(0.1) {
		r.addTwinJobs()
	}
	r.trace.line(r.now, "--", "start", "quotas: %+v", r.quotas)
}

// addTwinJobs adds two equal jobs whose acquires never wait. Each has a name of its own, and one of those has a quota on
// waiters. Since names share equally and the quota must not slow anything, both must get about as far.
func (r *loadRun) addTwinJobs() {
	const limited, free = "twin-with-quota", "twin"
	r.quotas[limited] = quota.Quota{Waiters: 1}
	r.extraNames += 2
	padding := oneOf(r.rand, []int{20, 100})
	var starts []func()
	for _, name := range []string{limited, free} {
		j := &job{run: r, prefix: r.newPrefix(padding), releases: true}
		c := r.newCaller("worker", name, false)
		starts = append(starts, j.newWorker(c, inFlightBytesMax/c.requestBytes(j.prefix)))
	}
	r.starts = append(r.starts, func() {
		for _, start := range starts {
			start()
		}
	})
	r.finally = append(r.finally, func() {
		slow := r.tenants[limited].answeredBytes
		fast := r.tenants[free].answeredBytes
		margin := slow/4 + 4*loadEntryBytes // for the answers that are under way
		if fast > slow+margin {
			checkQuotaLoad.failf("a job whose name has a quota on waiters was served %d bytes, and the same job without one %d", slow, fast)
		}
	})
}

// greedyClient asks for far more keys or waiters than its quota allows, on several connections at once.
type greedyClient struct {
	run     *loadRun
	callers []*caller
	prefix  string
	waits   bool // it has a quota on waiters, and waits for one key; otherwise it has a quota on keys, and tries for many
	quota   int

	refused   int
	undecided int // how many of its connections have acquires that the server has yet to decide
}

// greedyAcquires is how many acquires a greedy client sends. It is far above any quota and its overshoot.
const greedyAcquires = 600

func (r *loadRun) addGreedyClient() {
	g := &greedyClient{run: r, prefix: r.drawPrefix(), waits: r.rand.chance(0.5), quota: r.rand.between(1, 200)}
	r.extraNames++
	for range oneOf(r.rand, []int{1, 3, 20}) {
		g.callers = append(g.callers, r.newCaller("client", greedyName, r.rand.chance(0.2)))
	}
	if g.waits {
		r.quotas[greedyName] = quota.Quota{Waiters: g.quota}
		r.starts = append(r.starts, func() { g.callers[0].acquire(g.prefix, longLease, func(*loadRequest) { g.ask() }) })
	} else {
		r.quotas[greedyName] = quota.Quota{Keys: g.quota}
		r.starts = append(r.starts, g.ask)
	}
}

func (g *greedyClient) ask() {
	for i := range greedyAcquires {
		c := g.callers[i%len(g.callers)]
		if g.waits {
			c.waitFor(g.prefix, g.answered)
		} else {
			c.acquire(fmt.Sprint(g.prefix, i), longLease, g.answered)
		}
	}
	g.undecided = len(g.callers)
	for _, c := range g.callers {
		c.afterEarlierRequests(g.decided)
	}
	g.run.after(g.timeAllowed(), func() {
		if g.undecided > 0 && !g.run.interrupted {
			checkQuotaLoad.failf("the acquires of %s are neither accepted nor refused in time", greedyName)
		}
	})
}

// timeAllowed is how long the server may take for all acquires. It accepts as many as the overshoot at a time, and may
// then wait until those are applied.
func (g *greedyClient) timeAllowed() Time {
	steps := Time(g.quota/loadOvershootKeys + 2)
	bytes := greedyAcquires * g.callers[0].requestBytes(g.prefix)
	return steps*g.run.baseWait() + g.run.backlogTime(bytes)
}

func (g *greedyClient) answered(q *loadRequest) {
	if q.busy() {
		g.refused++
	}
}

// decided is called once for each connection. After the last, every acquire that was not refused holds a key or waits.
func (g *greedyClient) decided() {
	g.undecided--
	if g.undecided > 0 || g.run.interrupted { // an interruption ends waiters and grants, which makes room for others
		return
	}
	accepted := greedyAcquires - g.refused
	if accepted < g.quota || accepted > g.quota+loadOvershootKeys {
		checkQuotaLoad.failf("%d of the acquires of %s were accepted, although its quota is %+v and the overshoot %d",
			accepted, greedyName, g.run.quotas[greedyName], loadOvershootKeys)
	}
}
