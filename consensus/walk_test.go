package consensus

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// drift is how far the clocks of a walk are off, each way, at most.
const drift = 0.05

// drive advances a simulation by random events. Each run draws its own
// probabilities.
func (sim *simulation) drive(rng *rand.Rand, steps int) {
	busy := 1 + rng.IntN(8) // how much happens to messages rather than to members
	var weights [len(happenings)]int
	for i := range weights {
		weights[i] = happenings[i].often * []int{1, 1, 2, 4}[rng.IntN(4)]
	}
	for range steps {
		sim.now += float64(rng.IntN(1000))
		if rng.IntN(10) == 0 {
			sim.now += float64(rng.IntN(1_000_000))
		}
		if rng.IntN(50) == 0 {
			sim.apart = votes(rng.IntN(64)) * votes(rng.IntN(3)/2)
		}
		if len(sim.net) > 0 && rng.IntN(busy+1) > 0 {
			sim.message(rng)
			continue
		}
		sim.happen(rng, sim.members[rng.IntN(len(sim.members))], weights[:])
	}
}

func walkConfig(rng *rand.Rand) Config {
	cfg := Config{Seed: rng.Uint64(), DriftPPM: drift * 1_000_000}
	if rng.IntN(2) == 0 {
		cfg.SnapshotBytes = uint64(1+rng.IntN(6)) * entryOverhead
	}
	cfg.Limits = Limits{
		MessageBytes: uint64(1+rng.IntN(4)) * entryOverhead,
		LogBytes:     uint64(1+rng.IntN(10)) * entryOverhead,
		AwaitedBytes: uint64(1+rng.IntN(20)) * entryOverhead,
		KeptBytes:    uint64(1+rng.IntN(4)) * entryOverhead,
	}
	return cfg
}

// walkClocks draws the rate of each clock, often at the limits.
func walkClocks(rng *rand.Rand) []float64 {
	rates := make([]float64, 3+2*rng.IntN(2))
	for i := range rates {
		rates[i] = 1 + drift*[]float64{-1, 1, 0, 2*rng.Float64() - 1}[rng.IntN(4)]
	}
	return rates
}

// message delivers a message, in any order, or drops it, or delivers it and
// keeps a copy. Between members that are apart it waits, or is dropped.
func (sim *simulation) message(rng *rand.Rand) {
	i := rng.IntN(len(sim.net))
	if rng.IntN(3) > 0 {
		i = rng.IntN(min(len(sim.net), 3)) // an old one, mostly
	}
	p := sim.net[i]
	apart := sim.apart.has(p.from) != sim.apart.has(p.to)
	kind := rng.IntN(12)
	if apart && kind > 4 {
		return
	}
	if kind > 0 || len(sim.net) > 100 {
		sim.net = append(sim.net[:i], sim.net[i+1:]...)
	}
	if kind != 1 && !apart {
		sim.deliver(p)
	}
}

// happenings are what can happen to a member that is up.
var happenings = [...]struct {
	often int
	do    func(m *member, rng *rand.Rand)
}{
	{4, func(m *member, rng *rand.Rand) {
		if n := len(m.disk.waiting); n > 0 {
			m.sync(1+rng.IntN(n), true)
		}
	}},
	{4, func(m *member, _ *rand.Rand) { m.syncAll() }},
	{6, func(m *member, _ *rand.Rand) { m.propose() }},
	{2, func(m *member, rng *rand.Rand) { m.crash(rng.IntN(len(m.disk.waiting) + 1)) }},
	{3, func(m *member, _ *rand.Rand) { m.heartbeat() }},
	{3, func(m *member, _ *rand.Rand) { m.chunk() }},
	{3, func(m *member, _ *rand.Rand) { m.readAll() }},
	{3, func(m *member, _ *rand.Rand) {
		if m.core.role != RoleLeader && m.core.votes() {
			m.core.campaign()
			m.settle()
		}
	}},
	{1, func(m *member, _ *rand.Rand) {
		if m.core.role != RoleLeader && m.core.votes() {
			m.core.preVote()
			m.settle()
		}
	}},
	{1, func(m *member, rng *rand.Rand) {
		if m.core.role == RoleLeader && rng.IntN(3) == 0 {
			m.core.TransferLeadership()
			m.settle()
		}
	}},
	{1, func(m *member, _ *rand.Rand) { m.core.download.from = 0 }}, // what a fetch comes to when nothing arrives
	{1, func(m *member, _ *rand.Rand) {
		if m.sim.stores > 0 {
			m.loseDisk()
		}
	}},
	{2, func(m *member, rng *rand.Rand) {
		if m.sim.stores > 0 {
			m.replaceLost()
			m.reconnect(rng)
		}
	}},
}

// happen does something to one member.
func (sim *simulation) happen(rng *rand.Rand, m *member, weights []int) {
	if m.core == nil {
		if rng.IntN(3) == 0 {
			m.start()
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

// heartbeat sends a leader's heartbeats, with the clock as it is now.
func (m *member) heartbeat() {
	m.core.Tick(m.clock())
	if m.core.role == RoleLeader {
		m.core.sendHeartbeats()
	}
	m.finish()
}

// calm lets everything heal: all are up, all disks sync, all messages arrive
// in order. It returns an error if the members do not come to one log.
func (sim *simulation) calm(rng *rand.Rand) error {
	for _, m := range sim.members {
		if m.core == nil {
			m.start()
		}
		m.core.leadership.transfer = leadershipTransfer{}
	}
	for round := range 200 {
		sim.now += 1000
		var leader *member
		for _, m := range sim.members {
			if round%6 == 5 {
				m.core.download.from = 0
			}
			m.heartbeat()
			if sim.stores > 0 {
				m.replaceLost()
				m.reconnect(rng)
			}
			if m.core.role == RoleLeader {
				leader = m
			}
		}
		if leader == nil && round%6 == 0 || round%12 == 11 {
			// Without timers no member notices that a leader has lost its majority.
			sim.members[rng.IntN(len(sim.members))].elect()
		}
		sim.quiesce()
		if leader != nil && sim.agreed(leader) {
			return nil
		}
	}
	return fmt.Errorf("no agreement after healing: %s", sim.summary())
}

func (m *member) elect() {
	if m.core.votes() {
		m.core.campaign()
		m.settle()
	}
}

// quiesce delivers messages and syncs disks until nothing moves.
func (sim *simulation) quiesce() { sim.quiesceBut(func(packet) bool { return false }) }

// quiesceWithout is quiesce with one member cut off.
func (sim *simulation) quiesceWithout(id NodeID) {
	sim.quiesceBut(func(p packet) bool { return p.from == id || p.to == id })
}

// quiesceBut is quiesce with some messages lost.
func (sim *simulation) quiesceBut(lost func(packet) bool) {
	for range 10_000 {
		sim.now += 10 // what comes later is later, if only a little
		moved := false
		for _, m := range sim.members {
			if m.core == nil {
				continue
			}
			for _, act := range []func() bool{m.syncAll, m.readAll, m.chunkAll} {
				moved = act() || moved
			}
		}
		net := sim.net
		sim.net = nil
		for _, p := range net {
			if !lost(p) {
				sim.deliver(p)
			}
			moved = true
		}
		if !moved {
			return
		}
	}
	panic("messages without end: " + sim.summary())
}

// agreed reports whether all members have delivered the leader's whole log.
func (sim *simulation) agreed(leader *member) bool {
	for _, m := range sim.members {
		if !m.core.votes() {
			return false
		}
		if m.core.leader != leader.id || m.sm.slot != leader.core.log.last() || m.sm.hash != leader.sm.hash {
			return false
		}
	}
	return true
}

func (sim *simulation) summary() string {
	var s string
	for _, m := range sim.members {
		if m.core == nil {
			s += fmt.Sprintf("\nmember %d is down", m.id)
			continue
		}
		s += fmt.Sprintf("\nmember %d: %+v, log %d..%d, snapshot %+v, fetch %+v",
			m.id, m.core.State(), m.core.log.first, m.core.log.last(), m.core.snapshot.current, m.core.download)
	}
	return s
}

func TestWalkWithoutTimers(t *testing.T) {
	first := seed(t)
	runs := runCount(t, 500, 5000)
	var elections, chosen, answered, ineffective, snapshots int
	for i := range runs {
		n := first + uint64(i)
		sim := runWalk(t, n)
		if t.Failed() {
			return
		}
		elections += len(sim.checker.terms)
		effective, all := sim.checker.effective()
		chosen += all
		ineffective += all - len(effective)
		answered += len(sim.checker.answered)
		snapshots += sim.fetched()
	}
	t.Logf("%d runs: %d terms, %d chosen entries, %d of them answered, %d without effect, %d fetched snapshots",
		runs, elections, chosen, answered, ineffective, snapshots)
	if elections < runs || chosen < 2*runs || answered < chosen/2 || snapshots == 0 ||
		ineffective == 0 && runs >= 2000 {
		t.Error("the walk sees too little")
	}
}

// runWalk runs the simulation of one seed, and prints the seed on failure.
func runWalk(t *testing.T, n uint64) (sim *simulation) {
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("%v\nagain with %s=%d", r, seedVariable, n)
		}
	}()
	rng := rand.New(rand.NewPCG(n, 1))
	sim = newSimulation(walkConfig(rng), walkClocks(rng))
	sim.drive(rng, 100+rng.IntN(300))
	sim.checker.checkLogTime()
	if err := sim.calm(rng); err != nil {
		t.Errorf("%v\nagain with %s=%d", err, seedVariable, n)
	}
	sim.checker.checkLogTime()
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
func (sim *simulation) fetched() int {
	n := 0
	for _, m := range sim.members {
		n += m.restored
	}
	return n
}
