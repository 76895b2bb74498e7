package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/consensus"
)

// lonely is member 1 of three, whose peers are the test. It never stands for election.
type lonely struct{ *replica }

const (
	pingInterval = second
	lonelyStep   = pingInterval / checksPerInterval
)

var aPong = consensus.Message{Type: consensus.MsgPreVoteAnswer, Ballot: consensus.Ballot{Node: 1}}

func newLonely(t *testing.T, change ...func(*Config)) lonely {
	r := newTrio(t, append(change, func(c *Config) { c.PingInterval, c.Consensus.ElectionTimeout = pingInterval, 1000*second })...).replicas[0]
	r.flush()
	return lonely{r}
}

func (l lonely) get(from consensus.NodeID, m consensus.Message) {
	l.node.Message(from, &m)
	l.flush()
}

// stepsUntil counts the tenths of a ping interval until cond is true after a round.
func (l lonely) stepsUntil(cond func() bool) int {
	for steps := 1; steps < 1000; steps++ {
		l.now += lonelyStep
		if l.flush(); cond() {
			return steps
		}
	}
	return -1
}

func (l lonely) expectAfter(steps int, what string, cond func() bool) {
	l.t.Helper()
	if got := l.stepsUntil(cond); got != steps {
		l.t.Errorf("%s after %d tenths of an interval, want %d", what, got, steps)
	}
}

func (l lonely) pings() bool {
	return slices.ContainsFunc(l.out.Sends, func(s consensus.Send) bool { return s.To == 2 && s.Message.Type == consensus.MsgPreVote })
}

func (l lonely) redials() bool { return slices.Contains(l.out.Redials, 2) }

func TestAQuietMemberIsPingedThenDownAndDialledAgain(t *testing.T) {
	const interval = checksPerInterval
	l := newLonely(t)
	l.expectAfter(interval, "a ping", l.pings)
	l.now += 3 * lonelyStep
	l.get(3, aPong)
	l.get(2, aPong)
	if l.out.Wake != l.now+pingInterval {
		t.Errorf("it wakes in %d", l.out.Wake-l.now)
	}
	l.expectAfter(silentIntervals*interval, "down", func() bool { return !l.node.Up(2) })
	if !l.redials() {
		t.Error("a silent member is not dialled")
	}
	l.expectAfter(silentIntervals*interval, "the next redial", l.redials)
	l.stepsUntil(l.pings)
	l.node.PeerConnected(2, Dialled{})
	l.flush()
	l.expectAfter(silentIntervals*interval, "the redial of a new connection", l.redials)

	l.get(2, consensus.Ping(2))
	if l.node.Up(2) {
		t.Error("a message that is no answer shows that a member is up")
	}
	l.get(2, aPong)
	l.node.Message(2, &aPong)
	l.node.PeerDisconnected(2)
	if l.flush(); l.node.Up(2) {
		t.Error("a member that has disconnected is up")
	}
}

func TestALargeMessageInEitherDirectionDelaysTheRedial(t *testing.T) {
	for size, intervals := range map[int]int{bulkBytes - 1: silentIntervals, bulkBytes: bulkIntervals} {
		large := []consensus.Entry{{Slot: 1, Kind: consensus.KindCommands, Payload: make([]byte, size-consensus.EntryOverhead)}}
		l := newLonely(t)
		l.node.Message(2, &consensus.Message{Type: consensus.MsgPromise, Entries: large})
		l.get(2, aPong)
		l.expectAfter(intervals*checksPerInterval, "the redial after receiving", l.redials)

		l = newLonely(t)
		l.get(2, aPong)
		large[0].Ballot = consensus.Ballot{Round: 1, Node: 3}
		l.get(3, consensus.Message{Type: consensus.MsgAccept, Ballot: large[0].Ballot, Entries: large})
		l.get(2, consensus.Message{Type: consensus.MsgPrepare, Ballot: consensus.Ballot{Round: 2, Node: 2}, Slot: 1})
		l.sync()
		l.flush()
		l.expectAfter(intervals*checksPerInterval, "the redial after sending", l.redials)
	}
}

func TestWithoutAPingIntervalNobodyIsPingedOrTakenToBeDown(t *testing.T) {
	tr := newTrio(t, func(c *Config) { c.PingInterval = 0 })
	leader := tr.leader(nil)
	if tr.wait(second); tr.redials > 0 || leader.node.isolated() || leader.out.Wake <= leader.now {
		t.Errorf("%d redials, isolated: %t", tr.redials, leader.node.isolated())
	}
}

func TestAFollowerHearsOfItsLeadersDisconnectAndOfARejection(t *testing.T) {
	s := newSuccession(t)
	s.cut = s.old.id()
	began := s.old.now
	for _, r := range s.replicas {
		if r != s.old {
			r.node.PeerDisconnected(s.old.id())
		}
	}
	if s.leader(s.old); s.old.now-began >= testElection/2 {
		t.Errorf("a new leader only after %d", s.old.now-began)
	}
	l := newLonely(t, withStores)
	if l.node.RejectedBy(3, "stale copy of the store"); l.node.Status().RejectedBy != 3 {
		t.Error("the rejection is not shown")
	}
}

func TestAReportCountsWhileItIsFreshAndItsSenderStaysUp(t *testing.T) {
	l := newLonely(t)
	reported := func() bool { return l.node.Status().Health[1].Reaches != nil }
	ping := new(report).ping(2)
	l.get(2, aPong)
	for _, other := range []consensus.Message{
		{Type: consensus.MsgPreVote, Ballot: consensus.Ballot{Round: 1, Node: 2}, Commit: ping.Commit},
		{Type: consensus.MsgNack, Commit: ping.Commit},
	} {
		if l.get(2, other); reported() {
			t.Errorf("%+v is taken for a report", other)
		}
	}
	l.get(2, ping)
	l.expectAfter(silentIntervals*checksPerInterval, "the end of a report", func() bool { l.get(2, aPong); return !reported() })
	l.get(2, ping)
	l.node.PeerDisconnected(2)
	l.flush()
	if l.get(2, aPong); reported() {
		t.Error("a report outlasts its sender's connection")
	}
	l.node.PeerDisconnected(2)
	l.flush()
	l.get(2, ping)
	if l.flush(); reported() {
		t.Error("the report of a member that is down counts")
	}
	if l.get(2, aPong); !reported() {
		t.Error("a report that came just before the first answer does not count")
	}
}

func TestAReportIsSentOnAChangeAndOnceInAnInterval(t *testing.T) {
	store, checks := Healthy, 0
	l := newLonely(t, func(c *Config) { c.StoreCondition = func() Condition { checks++; return store } })
	answeredAndPings := func() bool { l.node.Message(2, &aPong); return l.pings() }
	l.stepsUntil(answeredAndPings)
	l.expectAfter(checksPerInterval, "the same report", answeredAndPings)
	store, checks = DiskHung, 0
	l.flush()
	l.expectAfter(1, "a new report", answeredAndPings)
	if checks != 1 {
		t.Errorf("the store was checked %d times in a tenth of an interval", checks)
	}
}

func TestAMembersOwnCondition(t *testing.T) {
	condition := func(l lonely) Condition { return l.node.Status().Health[0].Condition }
	announce := func(l lonely, commit consensus.Slot) Condition {
		l.get(2, consensus.Message{Type: consensus.MsgHeartbeat, Ballot: consensus.Ballot{Round: 1, Node: 2}, Commit: commit})
		return condition(l)
	}
	l := newLonely(t)
	if announce(l, behindEntries) != Healthy || announce(l, behindEntries+1) != Behind {
		t.Error("it is behind at another number of entries")
	}
	if l.node.Drain(); condition(l) != Stopping {
		t.Errorf("while it stops: %v", condition(l))
	}
	l = newLonely(t)
	announce(l, 1)
	l.expectAfter(2*behindIntervals*checksPerInterval, "behind", func() bool { return condition(l) == Behind })
	if l = newLonely(t, withStores); condition(l) != Learner {
		t.Errorf("without a vote: %v", condition(l))
	}
}

func TestTheLeadersJudgementOfAFollower(t *testing.T) {
	n := newLonely(t).node
	n.stats.health.overdue = 5
	for f, want := range map[consensus.Follower]Condition{
		{Alive: true, Has: 5}:                Healthy,
		{Alive: true, Has: 4}:                Behind,
		{Has: 5}:                             Behind,
		{Alive: true, Has: 5, Learner: true}: Learner,
	} {
		if got := n.followerCondition(n.member(2), &f); got != want {
			t.Errorf("%+v: got %v, want %v", f, got, want)
		}
	}
}

// restarted returns the hello of r's next process.
func restarted(r *replica) consensus.Hello {
	h, _ := r.node.Hello()
	copy(h.History[1:], h.History[:])
	h.History[0], h.Self.Process = h.Self.Process, 99
	h.Self.Incarnation++
	return h
}

func TestACopyThatHasRunBesideAMemberIsNotBlamedOnThatMemberLater(t *testing.T) {
	tr := newTrio(t, withStores, func(c *Config) { c.Consensus.Seed++ })
	leader := tr.leader(nil)
	f := tr.follower(leader)
	tr.wait(2 * second)
	aCopy, _ := f.node.Hello()
	aCopy.Self.Process++
	rejectCopy := func() {
		t.Helper()
		if err := leader.node.HandleHello(&aCopy, Program{}); !errors.Is(err, consensus.ErrStaleCopy) {
			t.Fatalf("the copy gets %v", err)
		}
		leader.flush()
	}
	rejectCopy()
	if leader.node.PeerDisconnected(f.id()); leader.node.HasStaleStore(f.id()) {
		t.Error("a member that has only stopped has a stale store")
	}
	if rejectCopy(); !leader.node.HasStaleStore(f.id()) {
		t.Error("a member that runs only as a stale copy has no stale store")
	}
}

func TestOnlyAnAdmittedProcessHasASayInAnUpgradeAndANewOneRestartsTheCountdown(t *testing.T) {
	tr := newTrio(t, newProgram, withStores, func(c *Config) { c.Consensus.Seed++ })
	leader := tr.leader(nil)
	f := tr.follower(leader)
	tr.wait(2 * second)
	tr.introduce(Program{Rules: 2}, 1, 2, 3)
	leader.flush()
	leader.now += second
	meet := func(h consensus.Hello, p Program, want string) {
		t.Helper()
		leader.flush()
		if err := leader.node.HandleHello(&h, p); err != nil {
			t.Fatal(err)
		}
		leader.flush()
		leader.expectRules(1, want)
	}
	same, _ := f.node.Hello()
	meet(same, Program{Rules: 2}, "another 9 s")
	aCopy := restarted(f)
	clear(aCopy.KnownProcesses[:])
	meet(aCopy, Program{}, "another 9 s")
	meet(restarted(f), Program{Rules: 2}, "another 10 s")
	meet(restarted(f), Program{Rules: 1}, fmt.Sprintf("node %d to run the new program", f.id()))
}

func TestARequestToUpgradeIsForThisLeaderAndWhileItIsSafe(t *testing.T) {
	for name, between := range map[string]func(tr *trio, leader, f *replica){
		"a member is rolled back": func(tr *trio, leader, f *replica) {
			tr.introduce(Program{}, f.id())
			tr.wait(0)
			tr.introduce(Program{Rules: 2}, f.id())
		},
		"the leader changes": func(tr *trio, leader, f *replica) {
			leader.node.core.TransferLeadership() // so that it proposes nothing
			next := tr.leader(leader)
			tr.follower(next)
			tr.handOver(next, leader)
		},
	} {
		tr, leader := upgradedTrio(t)
		f := tr.follower(leader)
		tr.wait(second)
		if f.node.Upgrade() != ErrNotServing || leader.node.Upgrade() != nil {
			t.Fatal("only the leader takes the request")
		}
		between(tr, leader, f)
		if tr.wait(testHeartbeat); leader.node.Rules().Active != 1 {
			t.Errorf("%s: it switches", name)
		}
	}
}

func TestTheSwitchIsProposedOnceAndThenNeedsNoRounds(t *testing.T) {
	tr, leader := upgradedTrio(t)
	tr.wait(second)
	last := leader.node.core.State().Last
	err := leader.node.Upgrade()
	leader.flushNode()
	tr.wait(second)
	tr.cut = tr.follower(leader).id()
	tr.wait(4 * testElection)
	if got := leader.node.core.State().Last - last; err != nil || got != 1 || leader.out.Wake <= leader.now || leader.node.Upgrade() != nil {
		t.Errorf("%d entries, a wake in %d: %v", got, leader.out.Wake-leader.now, err)
	}
}

func TestWhatAnUpgradeWaitsFor(t *testing.T) {
	newLonely(t, newProgram).expectRules(0, "the first log entry")
	tr, leader := upgradedTrio(t)
	tr.wait(second)
	f := tr.follower(leader)
	due := f.node.upgrade.due
	for _, step := range []struct {
		before consensus.MonotonicTime
		want   string
	}{{second + 1, "another 2 s"}, {second, "another 1 s"}, {1, "another 1 s"}, {0, "the leader to switch"}} {
		f.node.now = due - step.before
		f.expectRules(1, step.want)
	}
}

func TestAStoppedNodeReplacesNothingAndAnInvalidNodeIsAnError(t *testing.T) {
	tr := newTrio(t, withStores)
	leader := tr.leader(nil)
	f := tr.follower(leader)
	if _, err := leader.node.Replace(9, consensus.StoreID{9}, false); !strings.Contains(fmt.Sprint(err), "no node 9") {
		t.Error(err)
	}
	leader.node.Drain()
	tr.pass(func() bool { return leader.out.Idle })
	if _, err := leader.node.Replace(f.id(), consensus.StoreID{9}, true); err != ErrNotLeader {
		t.Error(err)
	}
}
