package sim

import (
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/test/kit/need"
	"ticketing/test/model/history"
)

// regressions stage bugs, mostly past ones, that random runs rarely meet. They are scripts,
// because a seed loses its meaning with any change of timing. Each has a mutation that brings
// its bug back, and a mutant build checks that the script still exposes it.
var regressions = []struct {
	bug   string
	check Check
	seeds uint64
	run   func(seed uint64) *Failure
}{
	{"stopping-candidate-exits", checkHandOver, 4, leaderStopsWhileRaisingBallot},
	{"catch-up-credit-per-message", Recovery, 1, memberCatchesUpInSlowRounds},
	{"hello-not-repeated", checkMembers, 2, leaderIsReverted},
	{"promoted-by-fallback", checkChanges, 1, joinerHasAWrongName},
	{"new-address-trusted", checkQuorum, 1, typoWhileAMemberIsLost},
	{"recovery-grants-at-once", checkLimits, 10, majorityIsLostUnderHolders},
	{"answer-behind-unknown", checkMatched, 8, leaderIsDeafToRenewalsAndReleases},
	{"undated-period-runs-on", checkLimits, 4, undatedStateIsPutBack},
	{"new-log-ignores-fast-clocks", checkTokens, 4, emptyStoreFollowsAClockThatWasAhead},
}

func TestRegressionScenariosPass(t *testing.T) {
	need.Slow(t)
	for _, r := range regressions {
		for seed := range r.seeds {
			if f := r.run(seed); f != nil {
				t.Errorf("%s, seed %d: %v", r.bug, seed, f)
			}
		}
	}
}

// quietCluster has three members, and neither faults nor clients.
func quietCluster(seed uint64, healAt Time) *Simulation {
	return quietRun(seed, 3, healAt, ChangeParams{})
}

func quietRun(seed uint64, members int, healAt Time, changes ChangeParams) *Simulation {
	quiet := Reduction{Clients: []int{}, HealAt: healAt}
	return newSimulation(seed, Options{Members: members, Reduction: quiet, features: noFeatures, params: func(p *Params) {
		if p.Changes = changes; p.changesMembers() {
			p.useNewestRules()
		}
		p.Network, p.RoundDelay, p.SyncSpike = NetworkParams{Delay: millisecond, Ordered: true}, millisecond, 0
		p.RealStore, p.Rolling, p.BareMajority, p.Failovers, p.UpgradeDelay = false, false, false, 0, 0
		p.Calm = runCalm
	}})
}

func (sim *Simulation) follower() *host {
	return sim.hosts[(slices.Index(sim.hosts, sim.leader())+1)%len(sim.hosts)]
}

// A leader raises its ballot to promote a new store just after it was asked to stop. It must
// still hand over. A first run finds the moment.
func leaderStopsWhileRaisingBallot(seed uint64) *Failure {
	var leader *host
	stage := func(then func()) *Simulation {
		sim := quietCluster(seed, second)
		sim.at(second+aftermath+second, func() {
			leader = sim.leader()
			sim.wipe(sim.follower(), fault{})
			then()
		})
		return sim
	}
	var lastLed Time
	var watch func()
	watch = func() {
		if leader.leads() {
			lastLed = leader.sim.now
			leader.sim.after(20*microsecond, watch)
		}
	}
	if f := stage(watch).run(); f != nil {
		return f
	}
	return stage(func() { leader.sim.at(lastLed, leader.stop) }).run()
}

// A member is far behind, rounds are slow and messages are small.
func memberCatchesUpInSlowRounds(seed uint64) *Failure {
	sim := quietCluster(seed, 60*second)
	p := &sim.params
	sim.reduction.Clients, p.RoundDelay, p.SnapshotBytes = nil, 50*millisecond, 1<<20
	p.Limits = consensus.Limits{MessageBytes: 1, CatchUpRate: 64 << 10}
	var behind *host
	sim.at(3*second, func() {
		behind = sim.follower()
		behind.crash("killed")
	})
	sim.at(p.Duration, func() {
		missed := sim.leader().applied
		sim.after(10*second, func() {
			if behind.applied < missed {
				Recovery.failf("%v has applied only %d of the %d slots that it missed", behind, behind.applied, missed)
			}
		})
	})
	return sim.run()
}

// A leader is reverted to a snapshot of its disk that is three seconds old, and one follower
// has been cut off since then. Random runs revert only what a member is known to have noticed.
func leaderIsReverted(seed uint64) *Failure {
	sim := quietCluster(seed, 20*second)
	sim.reduction.Clients, sim.params.SnapshotBytes, sim.params.SyncTime = nil, 1<<30, millisecond
	sim.at(5*second, func() {
		leader, lagging := sim.leader(), sim.follower()
		snapshot := leader.disk.image.clone()
		heal := sim.network.cut(func(from, to *host) bool { return from == lagging || to == lagging })
		sim.after(3*second, func() {
			heal()
			leader.revert(snapshot, 9*second)
		})
	})
	return sim.run()
}

// Two machines join, and the address of one is a name that does not answer.
func joinerHasAWrongName(seed uint64) *Failure {
	sim := quietRun(seed, 3, 10*second, ChangeParams{SwitchOff: 1})
	sim.at(3*second, func() {
		p := sim.newProcedure(seed)
		p.join(p.newJoiner(), 0)
		p.joinWithWrongAddress(true)
	})
	return sim.run()
}

// One of three members is lost, and the operator mistypes a new address for another.
func typoWhileAMemberIsLost(seed uint64) *Failure {
	sim := quietRun(seed, 3, 10*second, ChangeParams{SwitchOff: 1})
	sim.at(3*second, func() { sim.follower().switchOff("lost") })
	sim.at(6*second, func() { sim.newProcedure(seed).setWrongAddress(sim.follower()) })
	return sim.run()
}

// The cluster is recovered while clients hold long leases, which they never release.
func majorityIsLostUnderHolders(seed uint64) *Failure {
	sim := quietRun(seed, 3, 10*second, ChangeParams{SwitchOff: 1})
	p := &sim.params
	sim.reduction.Clients, p.Sharing = nil, SharingParams{}
	p.Settings = []lock.Settings{{Version: lock.Version, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 16}}
	p.Client.StartAt, p.Client.LeaseMax, p.Client.WaitMax, p.Client.Forget, p.Client.BackOff = 0, 5, 1, 1, second/10
	sim.at(5*second, func() { sim.newProcedure(seed).recoverOn(sim.follower()) })
	return sim.run()
}

// A leader hears nothing for a little over a second, while its entries reach the others. It then finds
// the outcomes of the first renewals too old, and those of the releases behind them still fresh.
func leaderIsDeafToRenewalsAndReleases(seed uint64) *Failure {
	sim := quietCluster(seed, 20*second)
	p := &sim.params
	sim.reduction.Clients, p.SyncTime = nil, millisecond
	p.MaxInflight = []int{1 << 16}
	sim.at(15*second, func() {
		leader := sim.leader()
		sim.after(lateAnswerMax+10*millisecond, sim.network.cut(func(_, to *host) bool { return to == leader }))
		for _, c := range sim.clients {
			if s := c.session; s.up && !s.wire3 && s.host == leader {
				c.send(&op{Op: history.Op{Kind: history.Keep, Key: "lost", Token: 7, Lease: 1}})
				sim.after(250*millisecond, func() {
					if s.up {
						c.send(&op{Op: history.Op{Kind: history.Release, Key: "lost", Token: 7}})
					}
				})
			}
		}
	})
	return sim.run()
}

func TestSlowClientsAreNotTakenForStuck(t *testing.T) {
	r := Run(1, Options{Members: 1, features: noFeatures, params: func(p *Params) {
		p.Sharing, p.Fault = SharingParams{}, FaultParams{}
		p.Settings = []lock.Settings{{Version: lock.Version, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 16}}
		c := &p.Client
		c.Tasks, c.Keys, c.SetMax, c.WaitMax, c.LeaseMax, c.Forget = 1, 1, 1, 6, 5, 0.5
	}})
	if r.Failed() || r.Simulated < 10*runDuration {
		t.Errorf("after %.0f s: %v", r.Simulated.Seconds(), r.Failure)
	}
}

// A crowd fills even the usual window, so any leader may hold a try back until it has been withdrawn.
func TestATryThatIsWithdrawnBehindACrowdMayTimeOutWithoutTheLog(t *testing.T) {
	need.Slow(t)
	sim := quietRun(1, 3, 20*second, ChangeParams{SwitchOff: 1}) // such a run has the newest rules
	p := &sim.params
	sim.reduction.Clients, p.SyncTime = nil, 50*millisecond
	p.MaxInflight = []int{1 << 16}
	sim.at(15*second, sim.sendReaderBurst)
	sim.at(15*second+30*millisecond, func() {
		for _, c := range sim.clients {
			if c.canBurst() {
				q := sim.newRequest([]string{"late"}, 1, 1000, 1000)
				c.send(&op{Op: q})
				c.send(&op{Op: history.Op{Kind: history.Withdraw, Request: q.Request, Owner: q.Request, Key: q.Key}})
			}
		}
	})
	if f := sim.run(); f != nil {
		t.Fatal(f)
	}
	if sim.checks.stats.SupersededWhileHeld == 0 {
		t.Error("no try was held back until its withdrawal")
	}
}
