package memorycluster

import (
	"strings"
	"testing"
	"time"

	"ticketing/lock"
	"ticketing/test/kit/need"
)

// These test what the random runs are too short or too coarse to show.

func TestAFounderWithoutALeaderAppliesAgainLongBeforeALeaseIsOver(t *testing.T) {
	w := newWorld(1, 3)
	w.setMaxLease(time.Hour)
	a, b := w.hosts[0], w.hosts[1]
	w.startAll([]*host{a, b})
	w.await(grace, func() bool { return a.process.entering != nil })
	w.restart([]*host{b})
	if !w.await(grace, func() bool { return w.isReady(a) && w.isReady(b) }) {
		t.Errorf("no second founding: %q", w.trace)
	}
}

func TestGrantAfterCountsOnlyUntilAProcessHasSeenItPass(t *testing.T) {
	const maxLease, grantAfter = time.Second, 20 * time.Second
	w := newWorld(1, 3)
	w.addClients()
	w.setMaxLease(maxLease)
	w.hosts[2].grantAfter = grantAfter
	w.startAll(w.listed)
	if w.pass(grantAfter); w.servedFrom != 0 {
		t.Error("a grant within --grant-after")
	}
	w.expectService(grace)
	w.pass(time.Second)
	w.restart(w.hosts[:2])
	if w.expectService(maxLease + grace); w.err != nil {
		t.Error(w.err)
	}
}

func TestSafeguardsAllowForMonotonicClocksThatAreFast(t *testing.T) {
	w := newWorld(1, 3)
	w.setMaxLease(time.Hour)
	h := w.hosts[0]
	h.rate = 1 + drift
	w.start(h)
	p := h.process
	p.past.counter, p.past.countedAt = p.cfg.ClockSeed(), w.clock(h)
	w.now += 30 * 24 * time.Hour
	s := p.foundingSafeguards(w.clock(h))
	if seed := p.cfg.ClockSeed(); s.TokenFloor > seed {
		t.Errorf("after an idle month, tokens start %d above a clock that is right", s.TokenFloor-seed)
	}
	if lasts := trusted(s.WaitingPeriod); lasts < time.Hour {
		t.Errorf("the waiting period lasts only %v", lasts)
	}
}

// The survivors must wait for a silent member, for as long as the manual's example does.
func TestSurvivorsRepairTheirClusterOnALossyNetwork(t *testing.T) {
	const maxLease = time.Minute
	first := need.Seed(t)
	for i := range need.Size[uint64](2, 200) {
		seed := first + i
		w := newWorld(seed, 3+2*int(seed%2))
		w.addClients()
		w.begin(maxLease)
		w.beLossy()
		lost := w.some(w.majority())
		for _, h := range lost {
			w.kill(h)
		}
		w.start(lost[0])
		if w.expectService(2*maxLease + grace); w.err != nil {
			t.Fatalf("%s\nTEST_SEED=%d: %v", strings.Join(w.trace, "\n"), seed, w.err)
		}
	}
}

func TestShortOutagesDoNotStartASurvivorsWaitAgain(t *testing.T) {
	const outage = 3 * time.Second // which outlasts an answer
	w := newWorld(need.Seed(t), 3)
	w.addClients()
	w.begin(longLease)
	w.kill(w.hosts[0])
	w.restart(w.hosts[1:2])
	for range 2 {
		w.pass(longLease/2 - outage)
		w.split(w.hosts[2:])
		w.pass(outage)
		w.heal()
	}
	if w.expectService(longLease + grace); w.err != nil {
		t.Errorf("%v: %q", w.err, w.trace)
	}
}

// The lease is over by this member's count, but the first answer after a partition may be that of a restarted process.
func TestAMemberThatComesBackFromSilenceWaitsForTheOtherVoters(t *testing.T) {
	w := newWorld(need.Seed(t), 3)
	w.addClients()
	w.begin(longLease)
	member := w.hosts[0].process
	w.split(w.hosts[2:])
	w.restart(w.hosts[1:2])
	if !w.await(grace, func() bool { return member.Status(w.clock(member.host)).LeavesIn > 0 }) {
		t.Fatalf("no countdown begins: %q", w.trace)
	}
	w.split(w.hosts[:1])
	w.pass(2 * longLease)
	if s := member.Status(w.clock(member.host)); s.LeavesIn != 0 {
		t.Errorf("it announces to leave in %v, although nobody answers", s.LeavesIn)
	}
	w.heal()
	w.split(w.hosts[2:])
	w.pass(2 * time.Second)
	w.heal()
	w.expectService(grace)
	if w.err != nil {
		t.Errorf("%v: %q", w.err, w.trace)
	}
}

func TestTheCountdownRunsOnlyWhileTooFewVotersAnswer(t *testing.T) {
	for _, machines := range []int{3, 5} {
		w := newWorld(need.Seed(t), machines)
		w.addClients()
		w.begin(longLease)
		member := w.hosts[0].process
		expectCountdown := func(want bool, when string) {
			w.pass(grace / 2)
			if s := member.Status(w.clock(member.host)); (s.LeavesIn > 0) != want {
				t.Errorf("of %d machines, %s, a member announces to leave in %v: %q", machines, when, s.LeavesIn, w.trace)
			}
		}
		w.congested = true
		w.restart(w.hosts[w.majority():machines])
		expectCountdown(false, "while just a quorum has its votes")
		w.split(w.hosts[1:2])
		expectCountdown(true, "while one of the quorum is silent")
		w.heal()
		expectCountdown(false, "when the quorum answers again")
	}
}

func TestMembersReportOneWithOtherSettingsForAsLongAsItRuns(t *testing.T) {
	w := newWorld(need.Seed(t), 5)
	w.addClients()
	w.begin(time.Second)
	forgotten := w.hosts[4]
	for _, h := range w.hosts[:4] {
		w.kill(h)
	}
	w.split([]*host{forgotten})
	w.list([]*host{w.hosts[0], w.hosts[1], w.hosts[5]}) // it meets too few strangers to leave by itself
	w.startAll(w.listed)
	w.expectWhole()
	w.heal()
	w.pass(grace / 2)
	reports := func() bool { return w.hosts[0].process.Status(w.clock(w.hosts[0])).OtherSettingsAt != "" }
	if !reports() {
		t.Errorf("the forgotten member is not reported: %q", w.trace)
	}
	w.kill(forgotten)
	if w.pass(grace / 2); reports() {
		t.Error("it is still reported after its end")
	}
}

// The members keep their connections to the earlier machine, so they dial the new one rarely or never.
func TestAMachineThatHasTakenOverANameIsToldToStopTheEarlierOne(t *testing.T) {
	for name, dialled := range map[string]bool{"nobody dials it": false, "a member has dialled it": true} {
		w := newWorld(need.Seed(t), 3)
		w.addClients()
		w.begin(time.Second)
		leader := w.where(w.serves)[0]
		earlier := w.where(func(h *host) bool { return h != leader })[0]
		second := &host{Machine: earlier.Machine, members: earlier.members, maxLease: earlier.maxLease, rate: 1}
		w.hosts = append(w.hosts, second)
		w.start(second)
		second.process.applicant.dialled = dialled
		w.pass(grace / 2)
		if reason := second.process.Status(w.clock(second)).WaitsFor; !strings.Contains(reason, "stop the earlier machine") {
			t.Errorf("%s: it waits for %q", name, reason)
		}
	}
}

// docs/internals/SPEC.md M5. The random runs never let a stop wait for its limit.
func TestAMemberThatTheQuorumNeedsStopsAfterThirtySeconds(t *testing.T) {
	w := newWorld(need.Seed(t), 3)
	w.addClients()
	w.begin(time.Second)
	w.kill(w.hosts[0])
	needed := w.hosts[1].process
	w.terminate(needed.host)
	drains := func() bool { return needed.exits }
	if w.await(29*time.Second, drains) {
		t.Fatalf("it has stopped early: %q", w.trace)
	}
	if !w.await(2*time.Second, drains) {
		t.Errorf("it still holds its stop back: %q", w.trace)
	}
}

// The survivor may be any machine, and need be neither the one that makes the list nor the next leader.
func TestARepairWithoutOneMachineKeepsTheTablesRulesIfAMemberHasSurvived(t *testing.T) {
	for restarted, want := range map[[2]int]uint32{{0, 1}: lock.Version, {1, 2}: lock.Version, {0, 2}: lock.ReleaseLaterVersion} {
		w := newWorld(need.Seed(t), 3)
		w.addClients()
		w.begin(longLease)
		w.kill(w.hosts[2])
		w.restart(w.hosts[restarted[0]:restarted[1]])
		if w.expectService(2*longLease + grace); w.err != nil {
			t.Fatalf("%v: %q", w.err, w.trace)
		}
		if got := w.hosts[0].process.replica.Rules().Active; got != want {
			t.Errorf("after the restart of machines [%d:%d], rules %d are active, want %d", restarted[0], restarted[1], got, want)
		}
	}
}
