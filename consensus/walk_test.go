package consensus_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/kit/need"
	"ticketing/test/model/logsim"
)

// drive advances a simulation by random events. Each run draws its own
// probabilities.
func drive(sim *logsim.Simulation, rng *rand.Rand, steps int) {
	busy := 1 + rng.IntN(8) // how much happens to messages rather than to members
	var weights [len(happenings)]int
	for i := range weights {
		weights[i] = happenings[i].often * []int{1, 1, 2, 4}[rng.IntN(4)]
	}
	for range steps {
		sim.Now += float64(rng.IntN(1000))
		if rng.IntN(10) == 0 {
			sim.Now += float64(rng.IntN(1_000_000))
		}
		if rng.IntN(50) == 0 {
			sim.Apart = logsim.Set(rng.IntN(64)) * logsim.Set(rng.IntN(3)/2)
		}
		if len(sim.Net) > 0 && rng.IntN(busy+1) > 0 {
			message(sim, rng)
			continue
		}
		happen(sim, rng, sim.Members[rng.IntN(len(sim.Members))], weights[:])
	}
}

func walkConfig(rng *rand.Rand) Config {
	cfg := Config{Seed: rng.Uint64(), DriftPPM: logsim.Drift * 1_000_000}
	if rng.IntN(2) == 0 {
		cfg.SnapshotBytes = uint64(1+rng.IntN(6)) * EntryOverhead
	}
	cfg.Limits = Limits{
		MessageBytes: uint64(1+rng.IntN(4)) * EntryOverhead,
		LogBytes:     uint64(1+rng.IntN(10)) * EntryOverhead,
		AwaitedBytes: uint64(1+rng.IntN(20)) * EntryOverhead,
		KeptBytes:    uint64(1+rng.IntN(4)) * EntryOverhead,
	}
	return cfg
}

// walkClocks draws the rate of each clock, often at the limits.
func walkClocks(rng *rand.Rand) []float64 {
	rates := make([]float64, 3+2*rng.IntN(2))
	for i := range rates {
		rates[i] = 1 + logsim.Drift*[]float64{-1, 1, 0, 2*rng.Float64() - 1}[rng.IntN(4)]
	}
	return rates
}

// message delivers a message, in any order, or drops it, or delivers it and
// keeps a copy. Between members that are apart it waits, or is dropped.
func message(sim *logsim.Simulation, rng *rand.Rand) {
	i := rng.IntN(len(sim.Net))
	if rng.IntN(3) > 0 {
		i = rng.IntN(min(len(sim.Net), 3)) // an old one, mostly
	}
	p := sim.Net[i]
	apart := sim.Apart.Has(p.From) != sim.Apart.Has(p.To)
	kind := rng.IntN(12)
	if apart && kind > 4 {
		return
	}
	if kind > 0 || len(sim.Net) > 100 {
		sim.Net = append(sim.Net[:i], sim.Net[i+1:]...)
	}
	if kind != 1 && !apart {
		sim.Deliver(p)
	}
}

// happeningsWithoutStores is how many of the first happenings neither lose nor replace a store.
const happeningsWithoutStores = len(happenings) - 2

// happenings are what can happen to a member that is up.
var happenings = [...]struct {
	often int
	do    func(m *logsim.Member, rng *rand.Rand)
}{
	{4, func(m *logsim.Member, rng *rand.Rand) {
		if n := len(m.Disk.Waiting); n > 0 {
			m.Sync(1+rng.IntN(n), true)
		}
	}},
	{4, func(m *logsim.Member, _ *rand.Rand) { m.SyncAll() }},
	{6, func(m *logsim.Member, _ *rand.Rand) { m.Propose() }},
	{2, func(m *logsim.Member, rng *rand.Rand) { m.Crash(rng.IntN(len(m.Disk.Waiting) + 1)) }},
	{3, func(m *logsim.Member, _ *rand.Rand) { m.Heartbeat() }},
	{3, func(m *logsim.Member, _ *rand.Rand) { m.Chunk() }},
	{3, func(m *logsim.Member, _ *rand.Rand) { m.ReadAll() }},
	{3, func(m *logsim.Member, _ *rand.Rand) {
		if !m.Core.Probe().Leads() && m.Core.Probe().Votes() {
			m.Core.Probe().Campaign()
			m.Settle()
		}
	}},
	{1, func(m *logsim.Member, _ *rand.Rand) {
		if !m.Core.Probe().Leads() && m.Core.Probe().Votes() {
			m.Core.Probe().PreVote()
			m.Settle()
		}
	}},
	{1, func(m *logsim.Member, rng *rand.Rand) {
		if m.Core.Probe().Leads() && rng.IntN(3) == 0 {
			m.Core.TransferLeadership()
			m.Settle()
		}
	}},
	{1, func(m *logsim.Member, _ *rand.Rand) { m.Core.AbandonDownload() }}, // what a fetch comes to when nothing arrives
	{1, func(m *logsim.Member, _ *rand.Rand) {
		if m.Sim.Stores > 0 {
			loseDisk(m)
		}
	}},
	{2, func(m *logsim.Member, rng *rand.Rand) {
		if m.Sim.Stores > 0 {
			replaceLost(m)
			reconnect(m, rng)
		}
	}},
}

// happen does something to one member.
func happen(sim *logsim.Simulation, rng *rand.Rand, m *logsim.Member, weights []int) {
	if m.Core == nil {
		if rng.IntN(3) == 0 {
			m.Start()
		}
		return
	}
	total := 0
	for _, weight := range weights {
		total += weight
	}
	n := rng.IntN(total)
	for i, weight := range weights {
		n -= weight
		if n < 0 {
			happenings[i].do(m, rng)
			return
		}
	}
}

// calm lets everything heal: all are up, all disks sync, all messages arrive
// in order. It returns an error if the members do not come to one log.
func calm(sim *logsim.Simulation, rng *rand.Rand) error {
	for _, m := range sim.Members {
		if m.Core == nil {
			m.Start()
		}
		m.Core.AbandonTransfer()
	}
	for round := range 200 {
		sim.Now += 1000
		var leader *logsim.Member
		for _, m := range sim.Members {
			if round%6 == 5 {
				m.Core.AbandonDownload()
			}
			m.Heartbeat()
			if sim.Stores > 0 {
				replaceLost(m)
				reconnect(m, rng)
			}
			if m.Core.Probe().Leads() {
				leader = m
			}
		}
		if leader == nil && round%6 == 0 || round%12 == 11 {
			// Without timers no member notices that a leader has lost its majority.
			sim.Members[rng.IntN(len(sim.Members))].Elect()
		}
		sim.Quiesce()
		if leader != nil && agreed(sim, leader) {
			return nil
		}
	}
	return fmt.Errorf("no agreement after healing: %s", sim.Summary())
}

// agreed reports whether all members have delivered the leader's whole log.
func agreed(sim *logsim.Simulation, leader *logsim.Member) bool {
	for _, m := range sim.Members {
		if !m.Core.Probe().Votes() {
			return false
		}
		if m.Core.State().Leader != leader.ID || m.Machine.Slot != leader.Core.State().Last || m.Machine.Hash != leader.Machine.Hash {
			return false
		}
	}
	return true
}

func TestWalkWithoutTimers(t *testing.T) {
	need.Slow(t)
	first := need.Seed(t)
	runs := runCount(t, 500, 5000)
	var elections, chosen, answered, ineffective, snapshots int
	for i := range runs {
		n := first + uint64(i)
		sim := runWalk(t, n)
		if t.Failed() {
			return
		}
		elections += len(sim.Checker.Terms)
		effective, all := sim.Checker.Effective()
		chosen += all
		ineffective += all - len(effective)
		answered += len(sim.Checker.Answered)
		snapshots += fetched(sim)
	}
	t.Logf("%d runs: %d terms, %d chosen entries, %d of them answered, %d without effect, %d fetched snapshots",
		runs, elections, chosen, answered, ineffective, snapshots)
	if elections < runs || chosen < 2*runs || answered < chosen/2 || snapshots == 0 ||
		ineffective == 0 && runs >= 2000 {
		t.Error("the walk sees too little")
	}
}

// runWalk runs the simulation of one seed, and prints the seed on failure.
func runWalk(t *testing.T, n uint64) (sim *logsim.Simulation) {
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("%v\nagain with TEST_SEED=%d", r, n)
		}
	}()
	rng := rand.New(rand.NewPCG(n, 1))
	sim = logsim.NewSimulation(walkConfig(rng), walkClocks(rng))
	drive(sim, rng, 100+rng.IntN(300))
	sim.Checker.CheckLogTime()
	if err := calm(sim, rng); err != nil {
		t.Errorf("%v\nagain with TEST_SEED=%d", err, n)
	}
	sim.Checker.CheckLogTime()
	return sim
}

// runCount is the number of simulations that a random test runs.
func runCount(t *testing.T, short, long int) int {
	if text := os.Getenv(runsVariable); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("%s: %v", runsVariable, err)
		}
		return n
	}
	if testing.Short() {
		return short
	}
	return long
}

// runsVariable overrides the number of simulations, for a longer search.
const runsVariable = "CONSENSUS_WORLDS"

// fetched counts the members that have installed another's snapshot.
func fetched(sim *logsim.Simulation) int {
	n := 0
	for _, m := range sim.Members {
		n += m.Restored
	}
	return n
}
