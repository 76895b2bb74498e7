package memorycluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/test/kit/need"
)

// In every run, no key may have two holders, no token may go back, and no cluster may be given up that has had a leader and
// lost no process. Each kind adds what else is promised under its faults.
var kinds = []struct {
	name string
	run  func(*world)
}{
	{"any faults", (*world).runAnyFaults},
	{"loss of a minority", (*world).runMinorityLosses},
	{"loss of a majority", (*world).runMajorityLosses},
	{"stops", (*world).runStops},
	{"slow clocks", (*world).runSlowClocks},
	{"new settings", (*world).runNewSettings},
	{"one longer lease", (*world).runOneLongerLease},
}

func TestSimulatedClustersKeepTheirPromises(t *testing.T) {
	need.Slow(t)
	first := need.Seed(t)
	receipts := 0
	for i := range need.Size[uint64](42, 1400) {
		w := run(first + i)
		if w.err != nil {
			t.Fatalf("%s\nTEST_SEED=%d: %v", strings.Join(w.trace, "\n"), first+i, w.err)
		}
		receipts += w.receipts
	}
	if first >= firstJobSeed && receipts == 0 {
		t.Error("no job has got a receipt")
	}
}

func TestASeedRepeatsItsRun(t *testing.T) {
	if seed := need.Seed(t); !slices.Equal(run(seed).trace, run(seed).trace) {
		t.Error("two runs differ")
	}
}

// run takes the kinds in turn, each with three and with five machines.
func run(seed uint64) *world {
	w, kind := newWorld(seed, 3+2*int(seed%2)), kinds[seed/2%uint64(len(kinds))]
	w.note("%s, with %d machines", kind.name, len(w.listed))
	w.addClients()
	if seed >= firstJobSeed {
		w.addJobs()
	}
	kind.run(w)
	return w
}

// longLease outlasts a founding, so that only the waiting period can protect its holder.
const longLease = 20 * time.Second

// lossyLeaseMin is the shortest --max-lease for which the manual bounds a repair on a lossy network. Below that,
// the bound has no room for a second founding.
const lossyLeaseMin = 3 * time.Second

// grace is what the manual allows for the service to resume, beyond the leases, and for a vote to come back.
const grace = 10 * time.Second

// secondFounding is what the manual adds if a machine fails in the middle of a founding.
const secondFounding = 5 * time.Second

// runAnyFaults mixes crashes and stops of any number, pauses, partitions, one-way cuts, stale names, wrong wall clocks and
// requests to remove a member. Service must resume in time once a majority is sound, and all votes once all machines are.
func (w *world) runAnyFaults() {
	w.setMaxLease(pick(w, []time.Duration{time.Second, 3 * time.Second, 10 * time.Second}))
	w.addRival()
	w.lateOneIn = pick(w, []int{0, 1000, 100})
	for range 20 + w.rng.IntN(60) {
		w.injectAnyFault()
		w.pass(w.upTo(pick(w, []time.Duration{3 * tick, time.Second, 3 * time.Second, w.maxLease + 5*time.Second})))
	}
	w.expectRepair()
}

func (w *world) injectAnyFault() {
	h := pick(w, w.listed)
	switch fault := w.rng.IntN(20); {
	case fault < 3:
		w.kill(h)
	case fault < 4:
		w.restart(w.some(1 + w.rng.IntN(len(w.listed))))
	case fault < 5:
		w.terminate(h)
	case fault < 9:
		w.disturb(2 * w.maxLease)
	case fault < 12:
		w.heal()
	case fault < 13:
		h.wallError = pick(w, []time.Duration{-w.maxLease / 2, w.maxLease / 2})
	case fault < 14:
		w.tryRemoving(h)
	default:
		w.startAll(w.some(1 + w.rng.IntN(len(w.listed))))
	}
}

// disturb is a fault that ends no process. A pause lasts up to longest, and the others until the network heals.
func (w *world) disturb(longest time.Duration) {
	h, other := pick(w, w.listed), pick(w, w.listed)
	switch w.rng.IntN(5) {
	case 0:
		w.note("cut %s from %s", h.Name, other.Name)
		w.cut[[2]*host{h, other}], w.cut[[2]*host{other, h}] = true, w.rng.IntN(3) > 0
	case 1:
		w.note("the name %s leads to %s", h.Name, other.Name)
		w.stale.name, w.stale.leadsTo = h, other
	case 2:
		for _, h := range w.some(1 + w.rng.IntN(len(w.listed))) {
			h.pausedUntil = max(h.pausedUntil, w.now+w.upTo(longest))
			w.note("pause %s until %v", h.Name, h.pausedUntil)
		}
	default:
		w.split(w.some(1 + w.rng.IntN(len(w.listed)/2)))
	}
}

// tryRemoving is an operator who takes the cluster for one on disk.
func (w *world) tryRemoving(h *host) {
	for _, leader := range w.where(w.serves) {
		request := node.MemberRequest{Remove: []consensus.NodeID{consensus.NodeID(slices.Index(w.listed, h) + 1)}}
		if _, err := leader.process.replica.RequestMembers(request); err == nil {
			w.note("%s has not refused to remove %s", leader.Name, h.Name)
		}
	}
}

func (w *world) some(n int) []*host {
	hosts := slices.Clone(w.listed)
	w.rng.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	return hosts[:n]
}

func (w *world) startAll(hosts []*host) {
	for _, h := range hosts {
		w.start(h)
	}
}

func (w *world) restart(hosts []*host) {
	for _, h := range hosts {
		w.kill(h)
	}
	w.startAll(hosts)
}

func (w *world) majority() int { return len(w.listed)/2 + 1 }

// beLossy makes messages late or lost for the rest of the run.
func (w *world) beLossy() {
	w.note("the network stays lossy")
	w.lossy = true
	w.lateOneIn = 1000
}

// expectRepair ends the faults for a majority of the machines, and then for all. The network may stay lossy.
func (w *world) expectRepair() {
	sound := w.some(w.majority() + w.rng.IntN(len(w.listed)-w.majority()+1))
	w.note("the faults end for %s", names(sound))
	w.heal()
	if w.rng.IntN(2) == 0 && w.maxLease >= lossyLeaseMin {
		w.beLossy()
	} else {
		w.lateOneIn = 0
	}
	w.pass(3 * time.Second) // for the messages that are late
	allowance := grace
	if w.losesAFounder(sound) {
		allowance += secondFounding
	}
	restarted := 0
	for _, h := range w.listed {
		h.pausedUntil = 0
		switch isSound := slices.Contains(sound, h); {
		case isSound && (h.process == nil || h.process.stop.until != 0):
			w.restart([]*host{h})
			restarted++
		case isSound:
		case w.rng.IntN(2) == 0 || h.process != nil && h.process.stop.until != 0:
			w.kill(h)
		default:
			w.split([]*host{h})
		}
	}
	if len(sound) == len(w.listed) || restarted >= w.majority() {
		w.expectService(w.maxLease + allowance)
	} else {
		w.expectService(2*w.maxLease + allowance)
	}
	w.heal()
	w.startAll(w.listed)
	w.expectWhole()
}

// losesAFounder reports whether enough machines are outside a cluster to be founding one, and one of them is not among the sound.
func (w *world) losesAFounder(sound []*host) bool {
	founders := w.where(func(h *host) bool { return h.process != nil && h.process.replica == nil })
	isLost := func(h *host) bool { return !slices.Contains(sound, h) }
	return len(founders) >= w.majority() && slices.ContainsFunc(founders, isLost)
}

func (w *world) expectService(within time.Duration) {
	if w.lossy {
		within += within / 2 // as the manual allows
	}
	if from := w.now; !w.await(within, func() bool { return w.servedFrom > from }) {
		w.noteStates()
		w.fail("no service within %v", within)
	}
}

func (w *world) expectWhole() {
	within := grace
	if w.lossy {
		within = 3 * grace // no time is promised, and each replacement takes two elections
	}
	if !w.await(within, w.isWhole) {
		w.noteStates()
		w.fail("not all machines have their votes within %v", within)
	}
}

func (w *world) noteStates() {
	for _, h := range w.listed {
		if p := h.process; p != nil && p.replica != nil {
			w.note("%s: %+v, %+v, list of slot %d", h.Name, p.Status(w.clock(h)), p.replica.Consensus(), p.replica.List().Slot)
		} else if p != nil {
			w.note("%s waits: %s", h.Name, p.Status(w.clock(h)).WaitsFor)
		}
	}
}

// begin starts all machines, and returns when they serve and the keeper has its lock.
func (w *world) begin(maxLease time.Duration) {
	w.setMaxLease(maxLease)
	w.startAll(w.listed)
	w.expectService(maxLease + grace)
	w.expectWhole()
	w.expectRenewal()
	w.addRival()
}

func (w *world) expectRenewal() {
	if from := w.now; !w.await(grace, func() bool { return w.keeper.renewedAt > from }) {
		w.noteStates()
		w.fail("no renewal within %v", grace)
	}
}

// canLose reports whether the machines without a vote would be a minority, if h lost its own.
func (w *world) canLose(h *host) bool {
	lost := w.where(func(o *host) bool { return o == h || !w.hasVote(o) || o.process.stop.until != 0 })
	return len(lost) < w.majority()
}

// runMinorityLosses must keep all locks. Each outage ends well before the leases do.
func (w *world) runMinorityLosses() {
	w.begin(longLease)
	w.mustKeep = true
	for range 4 + w.rng.IntN(8) {
		w.lateOneIn = pick(w, []int{0, 300})
		for end := w.now + w.upTo(longLease/4); w.now < end && w.err == nil; w.pass(w.upTo(min(time.Second, end-w.now))) {
			switch h, fault := pick(w, w.listed), w.rng.IntN(5); {
			case fault == 0:
				w.disturb(end - w.now)
			case fault == 1:
				w.startAll(w.listed)
			case fault == 2:
				w.tryRemoving(h)
			case w.canLose(h):
				w.kill(h)
			}
		}
		w.heal()
		w.lateOneIn = 0
		w.expectRenewal()
		if h := pick(w, w.listed); w.rng.IntN(3) == 0 && w.canLose(h) {
			w.split([]*host{h})
			w.pass(w.upTo(2 * longLease))
			w.heal()
			w.pass(grace)
		}
	}
	w.startAll(w.listed)
	w.expectWhole()
	w.outlastFailingElections()
}

// outlastFailingElections leaves the cluster without a leader for longer than any lease, while questions still get through,
// as under heavy packet loss. That costs the locks. But a quorum has its votes, so no waiting period may follow.
func (w *world) outlastFailingElections() {
	w.note("elections fail")
	w.mustKeep = false
	w.congested = true
	if w.rng.IntN(2) == 0 {
		w.beLossy()
	}
	lost := w.some(w.rng.IntN(w.majority()))
	for _, h := range lost {
		w.kill(h)
	}
	w.startAll(lost[:w.rng.IntN(len(lost)+1)])
	// Beside a restarted process, a voter that is silent for a whole lease is taken for dead.
	longestFault := longLease / 2
	if len(lost) == 0 {
		longestFault = 2 * longLease
	}
	for end := w.now + 2*longLease; w.now < end && w.err == nil; {
		lasts := w.upTo(longestFault)
		w.disturb(lasts)
		w.pass(lasts)
		w.heal()
		w.pass(grace / 2)
	}
	w.note("elections work again")
	w.congested = false
	w.expectService(grace)
	w.startAll(w.listed)
	w.expectWhole()
}

// runMajorityLosses ends majorities while leases are long, and at the worst moments: behind a partition, and while
// members are being replaced.
func (w *world) runMajorityLosses() {
	w.begin(longLease)
	for range 2 {
		victims := w.some(w.majority() + w.rng.IntN(3)/2)
		weaken := pick(w, []func(*host){w.leaveAsLearner, w.leaveAsLearner, w.insistOnRemoving})
		for _, h := range victims[:pick(w, []int{0, 1, w.majority() - 1})] {
			weaken(h)
		}
		if w.rng.IntN(2) == 0 {
			w.pass(time.Second)
			w.split(victims)
		}
		for _, h := range w.listed {
			h.wallError = pick(w, []time.Duration{-longLease / 2, longLease / 2})
		}
		w.restart(victims)
		if w.rng.IntN(3) == 0 { // they have heard of the old cluster, and it has not met them yet
			w.pass(w.upTo(10 * tick))
			w.split(victims)
		}
		w.expectService(longLease + grace)
		w.pass(pick(w, []time.Duration{time.Second, longLease + grace}))
		w.heal()
		w.expectWhole()
	}
	for _, h := range w.some(w.majority() - 1 + w.rng.IntN(2)) {
		w.kill(h)
	}
	w.expectRepair()
}

// leaveAsLearner ends a process that is on the list, but has no vote yet.
func (w *world) leaveAsLearner(h *host) {
	w.restart([]*host{h})
	w.await(grace, func() bool { return h.process.entering != nil })
	w.kill(h)
}

// insistOnRemoving repeats the request, as the command does for each step of a change.
func (w *world) insistOnRemoving(h *host) {
	for range 10 {
		w.tryRemoving(h)
		w.pass(electionTimeout / 2)
	}
}

// runStops tells members to stop without regard to the cluster's health, also several at once. No lock may be lost.
func (w *world) runStops() {
	w.begin(pick(w, []time.Duration{10 * time.Second, longLease}))
	w.mustKeep = true
	for _, h := range w.listed {
		h.restarts = true
	}
	for range 10 {
		if h := pick(w, w.listed); w.rng.IntN(3) == 0 && w.canLose(h) {
			w.kill(h)
		}
		var told []*process
		for _, h := range w.some(pick(w, []int{1, 1, 2, len(w.listed)})) {
			if h.process != nil {
				told = append(told, h.process)
				w.terminate(h)
				w.pass(w.upTo(pick(w, []time.Duration{0, 5 * tick})))
			}
		}
		isRunning := func(p *process) bool { return p.host.process == p }
		if !w.await(StopDelayMax, func() bool { return !slices.ContainsFunc(told, isRunning) }) {
			w.fail("a stop is held back for as long as it may be")
		}
	}
	w.expectWhole()
	if w.maxLease == longLease {
		w.stopWithoutALeader()
	} else {
		w.stopBesideBrokenLinks()
	}
}

// stopBesideBrokenLinks tells the leader to stop while some of its followers do not reach each other.
func (w *world) stopBesideBrokenLinks() {
	w.pass(grace / 2)
	w.expectRenewal()
	leaders := w.where(w.serves)
	followers := w.where(func(h *host) bool { return !w.serves(h) })
	for i, a := range followers {
		for _, b := range followers[i+1:] {
			if w.rng.IntN(4) > 0 {
				w.note("cut %s from %s", a.Name, b.Name)
				w.cut[[2]*host{a, b}] = true
				w.cut[[2]*host{b, a}] = w.rng.IntN(2) == 0
			}
		}
	}
	w.pass(grace / 2) // for the members to notice
	for _, h := range leaders {
		h.restarts = false // its next process would connect the others
		w.terminate(h)
	}
	w.pass(w.maxLease + grace/2)
	w.heal()
	if !w.await(grace, func() bool { return !slices.ContainsFunc(leaders, w.runs) }) {
		w.fail("a stop is held back although the links work again")
	}
	w.startAll(w.listed)
	w.expectWhole()
}

// stopWithoutALeader tells a member to stop that the quorum needs, while the machines are too busy to keep a leader.
func (w *world) stopWithoutALeader() {
	w.expectRenewal()
	w.congested = true
	hosts := w.some(w.majority())
	w.restart(hosts[1:])
	before := w.upTo(longLease / 3)
	w.pass(before)
	w.terminate(hosts[0])
	w.pass(longLease*2/5 - before)
	w.congested = false
	w.pass(grace)
	w.expectWhole()
}

// runSlowClocks sets wall clocks back by far more than tokens can bear, but leaves one founder that knows better.
func (w *world) runSlowClocks() {
	w.begin(time.Second)
	hosts := w.some(len(w.listed))
	witness, victims := hosts[0], hosts[1:]
	if w.rng.IntN(2) == 0 { // its clock is right
		victims = hosts
		witness.wallError += time.Hour
	} else if w.rng.IntN(2) == 0 { // it has seen tokens, but not the latest
		w.split(hosts[:1])
	}
	w.pass(w.upTo(grace))
	for _, h := range hosts {
		h.wallError -= time.Hour
	}
	w.restart(victims)
	w.heal()
	w.expectService(w.maxLease + grace)
	w.expectWhole()
}

// runNewSettings changes --members or --max-lease without stopping all members first, which the manual asks for. That
// costs the locks, but nothing more as long as the machines reach each other.
func (w *world) runNewSettings() {
	w.begin(longLease)
	before := w.listed
	switch h := w.hosts; w.rng.IntN(3) {
	case 0:
		w.setMaxLease(pick(w, []time.Duration{time.Second, 30 * time.Second}))
	case 1:
		w.list([]*host{h[0], h[1], h[5]}) // of five machines, a quorum is left that only dials the new ones
	default:
		w.list(h[:8-len(before)])
	}
	w.note("--members is %s", names(w.listed))
	batches := slices.Collect(slices.Chunk(w.some(len(w.listed)), 1))
	if len(before) == 5 && slices.Contains(w.listed, w.hosts[5]) && w.rng.IntN(2) == 0 {
		batches = [][]*host{w.listed}
	}
	for _, batch := range batches {
		for _, h := range batch {
			w.kill(h)
		}
		w.pass(w.upTo(grace)) // the others dial them more and more rarely
		w.startAll(batch)
		w.pass(time.Second + w.upTo(pick(w, []time.Duration{time.Second, 2 * longLease})))
	}
	w.pass(w.upTo(2 * longLease))
	for _, h := range before {
		if !slices.Contains(w.listed, h) {
			w.kill(h)
		}
	}
	w.expectService(w.maxLease + grace)
	w.expectWhole()
}

// runOneLongerLease gives one machine a longer --max-lease by mistake. The others then restart without having heard of it.
func (w *world) runOneLongerLease() {
	const usual = 5 * time.Second
	w.begin(usual)
	hosts := w.some(len(w.listed))
	odd, others := hosts[:1], hosts[1:]
	odd[0].maxLease = longLease
	w.restart(odd)
	w.pass(grace / 2)
	w.restart(w.where(w.serves)) // another member leads now
	w.pass(grace / 2)
	w.split(odd)
	w.restart(others)
	w.expectService(longLease + grace)
	w.pass(longLease)
	w.kill(odd[0])
	w.setMaxLease(usual)
	w.heal()
	w.start(odd[0])
	w.expectWhole()
}
