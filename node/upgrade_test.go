package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/edge"
)

// Most of these tests upgrade from rules 1 to rules 2.
const testDelay = 10 * second

func oldProgram(c *Config) { c.Settings.Version = 1 }

func newProgram(c *Config) {
	c.Settings.Version, c.Upgrade = 2, UpgradeConfig{From: 1, Delay: testDelay}
}

func (r *replica) expectRules(active uint32, waitingFor string) {
	r.t.Helper()
	got := r.node.Rules()
	if got.Active != active || !strings.Contains(got.WaitingFor, waitingFor) || (got.WaitingFor == "") != (waitingFor == "") {
		r.t.Errorf("node %d: %+v, want version %d, waiting for %q", r.id(), got, active, waitingFor)
	}
}

// introduce tells the others that the members with these ids run p.
func (tr *trio) introduce(p Program, ids ...consensus.NodeID) {
	for _, r := range tr.replicas {
		for _, id := range ids {
			if id != r.id() {
				r.node.member(id).program = p
			}
		}
	}
}

// upgradedTrio has rules 1 active, and all its members have just got the new program.
func upgradedTrio(t *testing.T) (tr *trio, leader *replica) {
	tr = newTrio(t, newProgram)
	leader = tr.leader(nil)
	tr.introduce(Program{Rules: 2}, 1, 2, 3)
	return tr, leader
}

func TestANewStoreStartsWithTheNewestRulesThatAllKnow(t *testing.T) {
	newReplica(t, newProgram).expectRules(2, "")

	tr := newTrio(t, newProgram)
	tr.introduce(Program{Rules: 2}, 1, 2, 3)
	tr.leader(nil).expectRules(2, "")

	newTrio(t, newProgram).leader(nil).expectRules(1, "to run the new program")
}

// A cluster in memory gets a new store at each repair, and the previous release must be able to take over afterwards.
func TestANewStoreStaysOnTheRulesOfThePreviousReleaseIfAMemberSaysSo(t *testing.T) {
	newReplica(t, staying).expectRules(previousRules, "--stay-on-version")

	tr := newTrio(t, thisRelease)
	tr.introduce(Program{Rules: lock.Version}, 1, 2, 3)
	tr.introduce(Program{Rules: lock.Version, Stay: true}, 2, 3)
	if got := tr.leader(nil).node.Rules(); got.Active != previousRules {
		t.Errorf("a new cluster has %+v", got)
	}
}

func TestALeadersFirstEntryLeavesOlderRulesThanFromAndKeepsTheLocks(t *testing.T) {
	for rules := uint32(1); rules < lock.OldestLedVersion; rules++ {
		r := newReplica(t, func(c *Config) { c.Settings.Version = rules })
		r.acquire(r.open(edge.V2{}), "k", 0, 60, 1)
		r.settle()
		r.reopen(func(c *Config) {
			c.Settings.Version, c.Upgrade = lock.OldestLedVersion, UpgradeConfig{From: lock.OldestLedVersion, Delay: testDelay, Stay: true}
		})
		r.expectRules(lock.OldestLedVersion, "")
		c := r.open(edge.V2{})
		r.release(c, "k", 1001)
		r.settle()
		r.expect(c, "R 1001 k")
	}
}

func TestAStandaloneServerSwitchesAfterTheDelayAndKeepsItsWaiters(t *testing.T) {
	r := newReplica(t, oldProgram)
	r.reopen(newProgram)
	c := r.open(edge.V2{})
	r.acquire(c, "k", 0, 60, 1)
	r.acquire(c, "k", 60, 60, 2)
	r.pass(testDelay - 1)
	r.expectRules(1, "another 1 s")
	r.pass(1)
	r.expectRules(2, "")
	r.release(c, "k", 1001)
	r.settle()
	r.expect(c, "A 1001 1 k, R 1001 k, A 1002 2 k")
}

func TestAnIdleServerWakesForTheSwitchAndTakesASnapshot(t *testing.T) {
	r := newReplica(t, oldProgram)
	r.reopen(newProgram, func(c *Config) { c.Consensus.SnapshotBytes = 1 << 30 })
	if want := r.now + testDelay; r.out.Wake != want {
		t.Errorf("wakes at %d, want %d", r.out.Wake, want)
	}
	r.now += testDelay
	r.settle()
	if !slices.ContainsFunc(r.disk, func(w consensus.Write) bool { return w.Snapshot != nil }) {
		t.Error("no snapshot follows the switch")
	}
}

// A program meets such a switch when it replays the log of an earlier one. Its own must still leave time for a rollback.
func TestASwitchToOlderRulesDoesNotHastenTheSwitchToTheNewest(t *testing.T) {
	r := newReplica(t, oldProgram)
	r.reopen(newProgram, func(c *Config) { c.Settings.Version = 3 })
	r.node.core.Propose(lock.EncodeUpgrade(2))
	r.settle()
	r.pass(testDelay - 1)
	r.expectRules(2, "another")
	r.pass(1)
	r.expectRules(3, "")
}

func TestARestartDoesNotUndoTheSwitch(t *testing.T) {
	r := newReplica(t, newProgram)
	r.reopen() // writes its LeaderStart before it has applied the log
	r.expectRules(2, "")
}

func TestAChangeOfLeaderNeitherSwitchesNorRestartsTheCountdown(t *testing.T) {
	tr, old := upgradedTrio(t)
	due := old.now + testDelay
	tr.wait(testDelay / 2)
	tr.follower(old).node.Message(old.id(), &consensus.Message{Type: consensus.MsgTransferLeadership, Ballot: old.node.lead.ballot})
	leader := tr.leader(old)
	tr.wait(due - leader.now - testHeartbeat)
	leader.expectRules(1, "another 1 s")
	tr.wait(3 * testHeartbeat)
	for _, r := range tr.replicas {
		r.expectRules(2, "")
	}
}

func TestUpgradeWaitsForSilentOldOrObjectingMembers(t *testing.T) {
	for _, c := range []struct {
		waitingFor string
		cause      func(tr *trio, leader, follower *replica)
		byHand     bool // Upgrade works all the same
	}{
		{"to answer", func(tr *trio, _, f *replica) { tr.cut = f.id() }, false},
		{"to run the new program", func(tr *trio, _, f *replica) { tr.introduce(Program{}, f.id()) }, false},
		{"--stay-on-version", func(tr *trio, _, f *replica) { tr.introduce(Program{Rules: 2, Stay: true}, f.id()) }, true},
		{"--stay-on-version", func(_ *trio, l, _ *replica) { l.node.cfg.Upgrade.Stay = true }, true},
	} {
		tr, leader := upgradedTrio(t)
		c.cause(tr, leader, tr.follower(leader))
		tr.wait(2 * testDelay)
		leader.expectRules(1, c.waitingFor)
		err := leader.node.Upgrade()
		tr.wait(testHeartbeat)
		if active := leader.node.Rules().Active; (err == nil) != c.byHand || (active == 2) != c.byHand {
			t.Errorf("waiting for %q: Upgrade says %v, and version %d is active", c.waitingFor, err, active)
		}
	}
}

func TestAnOutageRestartsTheCountdown(t *testing.T) {
	tr, leader := upgradedTrio(t)
	tr.cut = tr.follower(leader).id()
	tr.wait(testDelay / 2)
	tr.cut = 0
	tr.wait(testDelay - second)
	leader.expectRules(1, "another")
	tr.wait(2 * second)
	leader.expectRules(2, "")
}

func TestAnUpgradeToUnknownRulesEndsTheNode(t *testing.T) {
	r := newReplica(t)
	r.node.core.Propose(lock.EncodeUpgrade(lock.Version + 1))
	r.settle()
	if r.out.Err == nil || !strings.Contains(r.out.Err.Error(), "run a newer ticketd") {
		t.Errorf("error %v", r.out.Err)
	}
}

const previousRules = lock.Version - 1

func previousRelease(c *Config) { c.Settings.Version = previousRules }

func thisRelease(c *Config) { c.Upgrade = UpgradeConfig{From: previousRules, Delay: testDelay} }

func staying(c *Config) {
	thisRelease(c)
	c.Upgrade.Stay = true
}

func TestOnlyAProgramThatKnowsTheActiveRulesCanJoin(t *testing.T) {
	f := newFleet(t, 1, staying)
	older := f.joinRequest(0)
	older.Join.Rules = previousRules
	if _, err := f.leader().node.PlanMembers(older); err != nil {
		t.Errorf("before the switch: %v", err)
	}
	if err := f.leader().node.Upgrade(); err != nil {
		t.Fatal(err)
	}
	f.wait(testHeartbeat)
	if _, err := f.request(older); err == nil || !strings.Contains(err.Error(), fmt.Sprint("knows only rules up to ", previousRules)) {
		t.Errorf("after the switch: %v", err)
	}
	f.expect(ids(1), nil)
}

// admitThird starts a program in the third place of a cluster in memory, and waits until the leader hears it.
func (f *fleet) admitThird(program func(*Config)) {
	f.must(inPlaceOf(3, f.nextStore()))
	f.start(3, addressesAt(3), f.leader().node.List(), inMemory, program)
	f.pass(func() bool { return f.machines[0].node.Up(3) && f.machines[1].node.Up(3) })
	f.wait(testDelay / 2)
}

func TestFoundersInMemorySwitchAsSoonAsTheLastMachineHasCome(t *testing.T) {
	f := foundInMemory(t, 3, 2, thisRelease)
	f.wait(2 * testDelay)
	f.leader().expectRules(previousRules, "node 3 to answer")
	f.admitThird(thisRelease)
	f.leader().expectRules(lock.Version, "")
}

func TestFoundersInMemoryLeaveTimeForARollbackOnceAMachineHasHeldThemBack(t *testing.T) {
	for waitingFor, program := range map[string]func(*Config){"to run the new program": previousRelease, "--stay-on-version": staying} {
		f := foundInMemory(t, 3, 2, thisRelease)
		f.admitThird(program)
		f.leader().expectRules(previousRules, waitingFor)
		f.stop(3)
		if err := f.leader().node.Upgrade(); err == nil {
			t.Error("an operator can switch without a member that may only be cut off")
		}
		f.admitThird(thisRelease)
		f.leader().expectRules(previousRules, "another")
		f.wait(testDelay)
		f.leader().expectRules(lock.Version, "")
	}
}

func TestAnOperatorNeedNotWaitForAMachineThatHasNeverComeInMemory(t *testing.T) {
	f := foundInMemory(t, 3, 2, thisRelease)
	f.wait(testElection)
	if err := f.leader().node.Upgrade(); err != nil {
		t.Fatal(err)
	}
	f.wait(testHeartbeat)
	f.leader().expectRules(lock.Version, "")
}
