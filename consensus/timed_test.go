package consensus_test

import (
	"math/rand/v2"
	"testing"

	. "ticketing/consensus"
	"ticketing/test/kit/need"
	"ticketing/test/model/logsim"
)

// timed is a simulation in which time passes and the cores' own timers run: slow and
// lossy links, hanging disks, pauses, crashes, and then none of that.
type timed struct {
	*logsim.Simulation
	rng     *rand.Rand
	transit []arriving
	cuts    map[[2]NodeID]bool
	idle    [MaxMembers]int // steps for which a member does nothing
	stuck   [MaxMembers]int // steps for which its disk does nothing
	loss    float64
	delay   float64
}

type arriving struct {
	logsim.Packet
	at float64
}

const (
	step        = 10_000_000 // ns
	second      = 1_000_000_000
	testTimeout = second / 2
)

func newTimed(rng *rand.Rand) *timed {
	cfg := walkConfig(rng)
	cfg.ElectionTimeout, cfg.Heartbeat = testTimeout, second/10
	cfg.Limits.CatchUpRate = []uint64{0, 4 << 10, 64 << 10}[rng.IntN(3)]
	return &timed{
		Simulation: logsim.NewSimulation(cfg, walkClocks(rng)),
		rng:        rng,
		cuts:       map[[2]NodeID]bool{},
		loss:       []float64{0, 0.01, 0.2}[rng.IntN(3)],
		delay:      []float64{0, step, 20 * step}[rng.IntN(3)],
	}
}

// pass lets d nanoseconds pass, with faults or without.
func (sim *timed) pass(d float64, faults bool) {
	for end := sim.Now + d; sim.Now < end; sim.Now += step {
		if faults && sim.rng.IntN(20) == 0 {
			sim.fault()
		}
		for i, m := range sim.Members {
			if sim.idle[i] > 0 {
				sim.idle[i]--
			} else if m.Core != nil {
				sim.live(i, m)
			}
		}
		sim.carry()
	}
}

// live is what one member does in one step.
func (sim *timed) live(i int, m *logsim.Member) {
	if sim.stuck[i] > 0 {
		sim.stuck[i]--
	} else {
		m.SyncAll()
		m.ReadAll()
		m.ChunkAll()
	}
	if sim.rng.IntN(4) == 0 {
		m.Propose()
	} else {
		m.Settle()
	}
}

// carry puts new messages on their way, and delivers what has arrived.
func (sim *timed) carry() {
	for _, p := range sim.Net {
		if !sim.cuts[[2]NodeID{p.From, p.To}] && sim.rng.Float64() >= sim.loss {
			sim.transit = append(sim.transit, arriving{p, sim.Now + sim.rng.Float64()*sim.delay})
		}
	}
	sim.Net = nil
	kept := sim.transit[:0]
	for _, a := range sim.transit {
		if a.at > sim.Now || sim.idle[a.To-1] > 0 {
			kept = append(kept, a)
			continue
		}
		sim.Deliver(a.Packet)
	}
	sim.transit = kept
}

func (sim *timed) fault() {
	i := sim.rng.IntN(len(sim.Members))
	m := sim.Members[i]
	steps := 1 + sim.rng.IntN(100)
	switch sim.rng.IntN(6) {
	case 0:
		sim.idle[i] = steps
	case 1:
		sim.stuck[i] = steps
	case 2:
		if m.Core != nil {
			m.Crash(sim.rng.IntN(len(m.Disk.Waiting) + 1))
		}
	case 3:
		if m.Core == nil {
			m.Start()
		}
	case 4:
		sim.cuts[[2]NodeID{m.ID, NodeID(1 + sim.rng.IntN(len(sim.Members)))}] = true
	case 5:
		clear(sim.cuts)
	}
}

func (sim *timed) heal() {
	clear(sim.cuts)
	sim.idle, sim.stuck = [MaxMembers]int{}, [MaxMembers]int{}
	sim.loss, sim.delay = 0, step
	for _, m := range sim.Members {
		if m.Core == nil {
			m.Start()
		}
	}
}

// leading returns the member that leads, if there is exactly one and all others
// follow it.
func (sim *timed) leading() *logsim.Member {
	var leader *logsim.Member
	for _, m := range sim.Members {
		if m.Core.Leading() {
			if leader != nil {
				return nil
			}
			leader = m
		}
	}
	for _, m := range sim.Members {
		if leader == nil || m.Core.State().Leader != leader.ID {
			return nil
		}
	}
	return leader
}

func TestAClusterWithTimersRecovers(t *testing.T) {
	runs := uint64(runCount(t, 10, 60))
	first := need.Seed(t)
	terms := 0
	for n := first; n < first+runs && !t.Failed(); n++ {
		terms += runTimed(t, n)
	}
	if !t.Failed() && terms < 2*int(runs) {
		t.Errorf("%d terms in %d runs: too little happens", terms, runs)
	}
}

// runTimed returns how many terms the simulation has seen.
func runTimed(t *testing.T, n uint64) int {
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("%v\nagain with TEST_SEED=%d", r, n)
		}
	}()
	sim := newTimed(rand.New(rand.NewPCG(n, 2)))
	sim.pass(20*second, true)
	sim.heal()
	sim.pass(8*second, false)
	leader := sim.leading()
	if leader == nil {
		t.Errorf("no leader after 8 s of calm: %s\nagain with TEST_SEED=%d", sim.Summary(), n)
		return 0
	}
	ballot, commit := leader.Core.State().Ballot, leader.Core.State().Commit
	sim.pass(2*second, false)
	if sim.leading() != leader || leader.Core.State().Ballot != ballot || leader.Core.State().Commit < commit+10 {
		t.Errorf("there is no calm: %v led and had %d chosen, %s\nagain with TEST_SEED=%d",
			ballot, commit, sim.Summary(), n)
	}
	for _, m := range sim.Members {
		if m.Machine.Slot+20 < leader.Machine.Slot {
			t.Errorf("member %d has not caught up: %s\nagain with TEST_SEED=%d", m.ID, sim.Summary(), n)
		}
	}
	sim.Checker.CheckLogTime()
	return len(sim.Checker.Terms)
}

// fiveListedVotersLedBy5 begins a scenario. The first list is chosen, so the next change takes one step.
const fiveListedVotersLedBy5 = `
	cluster 5 stores election=500ms heartbeat=100ms
	quiet settle
	quiet campaign 5
	quiet settle
	quiet change 5 1,2,3,4,5
	quiet settle`

// 1 has a list without its vote in its log, and so sits elections out. But that list has failed, as
// the log of 3 shows, and only 1 reaches 3. So 2 finds the list in each of its attempts, and never its
// quorum. The scenario is not in testdata, so that the explorations do not pay for its 30 s.
func TestAHopelessCandidateDoesNotKeepAVoterSittingOutForEver(t *testing.T) {
	const scenario = fiveListedVotersLedBy5 + `
		quiet change 5 2,3,5
		quiet until 5 change=pending
		quiet cut 5>2 5>3 5>4
		quiet until 1 change=pending
		crash 5
		quiet settle

		quiet cut 3>1
		quiet campaign 3
		quiet until 3 role=leader
		quiet cut 3>2 3>4
		quiet settle
		crash 3

		heal
		quiet cut 2>3 3>2 3>4 4>3
		quiet restart 3
		trust 3
		quiet settle
		expect 1 change=pending
		expect 2 change=none
		quiet time 30s settle
		expect 1 ready=true list=1,2,3,4,5`
	if _, err := logsim.RunScenario(t.Name(), scenario); err != nil {
		t.Fatal(err)
	}
}

// As above, but 1 finds the list only in phase one, in the log of 4, and the list also moves 3 to an
// address at which it has never been. So 1 passes each pre-vote without 3, and stands at every fourth
// timeout. If the addresses of 3 took turns by timeouts, it would dial the wrong one each time.
func TestAVoterThatSitsOutStandsWithBothAddressesOfAMovedMember(t *testing.T) {
	const scenario = fiveListedVotersLedBy5 + `
		move 3 elsewhere
		quiet change 5 2,3,5
		move 3 3
		quiet until 5 change=pending
		quiet cut 5>1 5>2 5>3
		quiet until 4 change=pending
		crash 5
		quiet settle

		quiet cut 3>4
		quiet campaign 3
		quiet until 3 role=leader
		quiet cut 3>1 3>2
		quiet settle
		crash 3

		heal
		quiet cut 2>3 3>2 3>4 4>3
		quiet time 10s settle
		quiet restart 3
		trust 3
		quiet time 30s settle
		expect 1 ready=true list=1,2,3,4,5`
	if _, err := logsim.RunScenario(t.Name(), scenario); err != nil {
		t.Fatal(err)
	}
}
