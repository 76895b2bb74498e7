package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
)

// ledByFirst returns three voters that have a list, with a spare as node 4, and their leader, node 1.
func ledByFirst(t *testing.T) (*fleet, *Node) {
	f := newFleet(t, 3)
	f.join(0)
	f.must(MemberRequest{Lead: 1})
	f.wait(2 * testElection)
	return f, f.machines[0].node
}

// restartedSoleVoter returns a cluster of one whose member leads, but does not serve yet.
func restartedSoleVoter(t *testing.T) (*fleet, *machine) {
	f := newFleet(t, 1)
	m := f.leader()
	m.reopen()
	m.settle()
	return f, m
}

// outcome words a step's result, so that one comparison covers all of it.
func outcome(p Progress, err error) string {
	switch {
	case err != nil:
		return "refused: " + err.Error()
	case p.Done:
		return fmt.Sprint("done ", p.Node)
	}
	return "waits for " + p.WaitingFor
}

func TestEachStepOfAChangeSaysWhatItWaitsFor(t *testing.T) {
	f, leader := ledByFirst(t)
	remove := MemberRequest{Remove: ids(4)}
	var steps []string
	for busy := true; busy; busy = f.round() {
		step := outcome(leader.RequestMembers(remove))
		if step != "done 0" {
			expectIn(t, outcome(leader.Replace(7, consensus.StoreID{99}, true)), step)
		}
		steps = slices.Compact(append(steps, step))
	}
	want := []string{"waits for a majority of the voters to answer", "waits for the new list to be chosen",
		"waits for a majority of the voters to apply the new list", "done 0"}
	if !slices.Equal(steps, want) {
		t.Errorf("the steps are %q", steps)
	}

	lead := MemberRequest{Lead: 2}
	expectIn(t, outcome(leader.RequestMembers(lead)), "waits for node 2 to take over")
	expectIn(t, outcome(leader.RequestMembers(lead)), "waits for the next leader")
	f.must(lead)
	if _, err := leader.Replace(3, consensus.StoreID{99}, true); !errors.Is(err, ErrNotLeader) {
		t.Errorf("a follower answers %v", err)
	}
}

func TestRequestsThatContradictEachOtherAllEnd(t *testing.T) {
	for requests := 2; requests <= 5; requests++ {
		f, leader := ledByFirst(t)
		var open []MemberRequest
		for i := range requests {
			spare, _ := leader.List().Member(4)
			spare.Peer = fmt.Sprint("elsewhere:", i+1)
			open = append(open, MemberRequest{Set: &SetRequest{Node: 4, Addresses: spare.Addresses}})
		}
		terms := leader.stats.Terms
		for range 20 * (requests - 1) {
			open = slices.DeleteFunc(open, func(r MemberRequest) bool {
				step := outcome(leader.RequestMembers(r))
				f.wait(testElection / 2) // enough for the change to be done before the next one asks
				return step == "done 0"
			})
		}
		// At worst, each request that is still open makes its change once before one of them ends.
		if changes := int(leader.stats.Terms - terms); len(open) > 0 || changes > requests*(requests+1)/2 {
			t.Errorf("%d of %d requests are still open after %d changes", len(open), requests, changes)
		}
	}
}

// The others need not wait for a timeout if their connections from the leader break.
func TestALeaderThatHasBeenSucceededCallsNoRequestDoneByItsOldList(t *testing.T) {
	f, old := ledByFirst(t)
	back := MemberRequest{Set: &SetRequest{Node: 4, Addresses: addressesAt(4)}, Arrived: old.Now()}
	f.wait(testHeartbeat)
	expectIn(t, outcome(old.RequestMembers(back)), "done")

	f.machines[0].off = true
	for _, m := range f.running() {
		m.node.PeerDisconnected(1)
	}
	f.must(MemberRequest{Set: &SetRequest{Node: 4, Addresses: addressesAt(9)}})
	f.machines[0].now = f.now
	if f.machines[0].flush(); !old.Serving() {
		t.Fatal("the old leader has noticed already")
	}
	back.Arrived = old.Now()
	expectIn(t, outcome(old.RequestMembers(back)), "waits for a majority of the voters to confirm the leader")
}

func TestTwoRequestsThatWantDifferentLeadersBothEnd(t *testing.T) {
	move := func(id consensus.NodeID) MemberRequest {
		at := addressesAt(id)
		at.Client += "0"
		return MemberRequest{Set: &SetRequest{Node: id, Addresses: at}}
	}
	for name, open := range map[string][]MemberRequest{
		"two removals":        {{Remove: ids(1)}, {Remove: ids(2)}},
		"two moves":           {move(1), move(2)},
		"two leaders":         {{Lead: 2}, {Lead: 3}},
		"a move and a leader": {move(1), {Lead: 1}},
	} {
		f := newFleet(t, 5)
		f.must(MemberRequest{Lead: 1})
		f.wait(stepTimeouts * testElection)
		witness := f.machines[4].node
		before := witness.stats.LeaderChanges
		for range 20 {
			open = slices.DeleteFunc(open, func(r MemberRequest) bool {
				step := outcome(f.leader().node.RequestMembers(r))
				f.wait(testElection / 4) // enough for a transfer to be done before the other asks
				return step == "done 0"
			})
		}
		if terms := witness.stats.LeaderChanges - before; len(open) > 0 || terms > 6 {
			t.Errorf("%s: %d requests are still open after %d terms", name, len(open), terms)
		}
	}
}

func TestALeaderTakesNoStepBeforeItServesOrOnceItStops(t *testing.T) {
	f, restarted := restartedSoleVoter(t)
	expectIn(t, outcome(restarted.node.RequestMembers(f.joinRequest(0))), "waits for the leader to start serving")

	f, leader := ledByFirst(t)
	leader.Drain()
	expectIn(t, outcome(leader.RequestMembers(f.joinRequest(0))), "not the leader")
}

// A join is checked before it is audited, and the check must not refuse what a moment would mend.
func TestACheckWaitsWheneverARequestWould(t *testing.T) {
	f, restarted := restartedSoleVoter(t)
	expectIn(t, outcome(restarted.node.CheckMembers(f.joinRequest(0))), "waits for the leader to start serving")

	f, leader := ledByFirst(t)
	f.must(f.joinRequest(0)) // the second learner, which never starts
	another := MemberRequest{Join: &JoinRequest{Store: consensus.StoreID{9}, Addresses: addressesAt(9)}}
	expectIn(t, outcome(leader.CheckMembers(another)), "at most 2 learners")
	remove := MemberRequest{Remove: ids(5)}
	expectIn(t, outcome(leader.RequestMembers(remove)), "waits for a majority")
	expectIn(t, outcome(leader.CheckMembers(another)), "waits for a majority")
	f.must(remove)
	if p, err := leader.CheckMembers(another); p != (Progress{}) || err != nil || len(leader.List().Members) != 4 {
		t.Errorf("with room for it: %+v, %v", p, err)
	}
}

func TestOnlyAnErrorOfTheMomentIsWaitedOut(t *testing.T) {
	expectIn(t, outcome(refuseOrWait(fmt.Errorf("busy: %w", consensus.ErrTryAgain))), "waits for another attempt (busy: try again)")
	expectIn(t, outcome(refuseOrWait(errors.New("never"))), "refused: never")
}

func TestAStepIsARepetitionOnlyInTheSameTermAndForAWhile(t *testing.T) {
	n := newFleet(t, 1).leader().node
	step := lastStep{wanted: founders(2).Members, successor: 2}
	n.remember(step)
	n.now += stepTimeouts*testElection - 1
	if !n.repeats(step) || n.repeats(lastStep{wanted: step.wanted}) || n.repeats(lastStep{successor: 2}) {
		t.Error("it mistakes one step for another")
	}
	if n.now++; n.repeats(step) {
		t.Error("the step is remembered for too long")
	}
	n.remember(step)
	if n.lead.ballot.Round++; n.repeats(step) {
		t.Error("the step is remembered in the next term")
	}
}

func TestAFailedStepIsReportedOnceAndThenTriedAgain(t *testing.T) {
	for _, tc := range []struct {
		r           MemberRequest
		misses      consensus.MessageType
		fails, next string
	}{
		{MemberRequest{Remove: ids(3)}, consensus.MsgHeartbeat, "cannot count on node 2", "waits for a majority"},
		{MemberRequest{Lead: 2}, consensus.MsgTransferLeadership, "did not take over", "waits for node 2 to take over"},
	} {
		f, leader := ledByFirst(t)
		f.machines[1].misses = tc.misses
		f.wait(testHeartbeat / 10)
		began := f.now
		expectIn(t, outcome(f.request(tc.r)), tc.fails)
		if f.now-began > stepTimeouts*testElection {
			t.Errorf("%+v has been tried more than once", tc.r)
		}
		expectIn(t, outcome(leader.RequestMembers(tc.r)), tc.next)
	}
}

func TestALeaderThatLeavesPassesOverAVoterThatCouldNotLead(t *testing.T) {
	for name, fault := range map[string]func(*fleet, *machine){
		"hears no heartbeat": func(f *fleet, m *machine) { m.misses = consensus.MsgHeartbeat; f.wait(testElection + testHeartbeat) },
		"has a hung disk":    func(f *fleet, m *machine) { m.hung = true; f.wait(testElection) },
		"has just hung up":   func(f *fleet, m *machine) { f.machines[0].node.PeerDisconnected(m.id()) },
	} {
		f := newFleet(t, 5)
		f.must(MemberRequest{Lead: 1})
		f.wait(2 * testElection)
		fault(f, f.machines[1])
		leader := f.machines[0].node
		expectIn(t, name+outcome(leader.transfer(ids(2))), "waits for node 2 to catch up")
		expectIn(t, name+outcome(leader.RequestMembers(MemberRequest{Remove: ids(1)})), "waits for node 3 to take over")
	}
}

func TestOnlyASoleVoterMovesWithoutAnAnswerFromOthers(t *testing.T) {
	move := MemberRequest{Set: &SetRequest{Node: 1, Addresses: addressesAt(9)}}
	f := newFleet(t, 1)
	f.join(0)
	f.must(move)
	if m, _ := f.leader().node.List().Member(1); m.Addresses != addressesAt(9) {
		t.Errorf("a sole voter stays at %+v", m.Addresses)
	}

	_, leader := ledByFirst(t)
	leader.PeerDisconnected(2)
	leader.PeerDisconnected(3)
	move.Set.Addresses = addressesAt(1)
	move.Set.Addresses.Client = "z:1"
	expectIn(t, outcome(leader.RequestMembers(move)), "no answer from nodes 2 and 3")
}

func TestAChangeThatTheCoreRefusesIsRefused(t *testing.T) {
	_, leader := ledByFirst(t)
	long := addressesAt(9)
	long.HTTP = string(make([]byte, 1<<12))
	expectIn(t, outcome(leader.RequestMembers(MemberRequest{Set: &SetRequest{Node: 4, Addresses: long}})), "refused: node 4 has an address of")
}

func TestAJoinerGetsItsNumberAndWhetherItReplacesAVoter(t *testing.T) {
	f, leader := ledByFirst(t)
	f.stop(3)
	f.join(3).off = true // on the fifth machine
	f.stop(4)
	for _, tc := range []struct {
		replaces, host consensus.NodeID
		want           string
	}{
		{0, 4, "1 2 3* 4new"},
		{0, 5, "1 2 3*new 4"},
		{4, 9, "1 2 3* 4new"},
		{3, 9, "1 2 3*new 4"},
		{3, 4, "1 2 3*new"},
		{4, 5, "1 2 4new"},
	} {
		store := consensus.StoreID{99}
		list, err := leader.PlanMembers(MemberRequest{Join: &JoinRequest{Store: store, Addresses: addressesAt(tc.host), Replaces: tc.replaces}})
		got := ""
		for _, m := range list.Members {
			got += fmt.Sprint(" ", m.Node, map[bool]string{true: "*"}[m.Replacing], map[bool]string{true: "new"}[m.Store == store])
		}
		if err != nil || got != " "+tc.want {
			t.Errorf("%+v: %q, %v", tc, got, err)
		}
	}
	again := MemberRequest{Join: &JoinRequest{Store: consensus.StoreID{5}, Replaces: 3}}
	expectIn(t, outcome(leader.RequestMembers(again)), "done 3")
	expectIn(t, outcome(leader.RequestMembers(f.joinRequest(0))), "nodes 3 and 4 have no vote yet")
}

func TestAJoinWaitsOnlyForLearnersThatCanBePromoted(t *testing.T) {
	for _, c := range []struct {
		otherVoters      int
		replacing, waits bool
	}{{1, false, true}, {4, false, true}, {5, false, false}, {3, true, true}, {4, true, false}} {
		others := append(founders(c.otherVoters).Members, consensus.Member{Node: 6}, consensus.Member{Node: 7})
		err := checkRoom(others, consensus.Member{Replacing: c.replacing})
		expectIn(t, err, "at most 2 learners")
		if errors.As(err, new(NoRoomYetError)) != c.waits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAJoinerMayDifferOnlyWhereTheMembersDo(t *testing.T) {
	others := founders(2).Members
	others[0].TLS, others[0].Wire3 = "", "a:4"
	for _, at := range []consensus.Addresses{{Client: "z:1", Peer: "z:3"}, {Client: "z:1", Peer: "z:3", TLS: "z:2", Wire3: "z:4"}} {
		expectIn(t, checkJoiner(others, consensus.Member{Node: 3, Addresses: at}), "<nil>")
	}
	for _, at := range []consensus.Addresses{{Client: "z:1"}, {Peer: "z:3"}} {
		expectIn(t, checkJoiner(others, consensus.Member{Node: 3, Addresses: at}), "needs an address")
	}
}

func TestAMovedVoterCountsOnlyOnceItHasAnsweredAtItsNewAddress(t *testing.T) {
	f, leader := ledByFirst(t)
	f.machines[3].hung = true
	f.stop(3)
	plan := func(id consensus.NodeID, at consensus.Addresses) string {
		_, err := leader.PlanMembers(MemberRequest{Set: &SetRequest{Node: id, Addresses: at}})
		return fmt.Sprint(err, ".")
	}
	samePeer := addressesAt(9)
	samePeer.Peer = addressesAt(2).Peer
	expectIn(t, plan(2, samePeer), "<nil>")
	expectIn(t, plan(3, addressesAt(9)), "<nil>")
	expectIn(t, plan(4, addressesAt(9)), "<nil>")
	expectIn(t, plan(2, addressesAt(9)), "1 of 3 voters would be up, and 2 are needed, because there is no answer from node 3 and node 2 has not answered at its new address.")
	leader.PeerConnected(2, Dialled{Address: addressesAt(9).Peer, Fallback: true})
	expectIn(t, plan(2, addressesAt(9)), "<nil>")
	leader.PeerDisconnected(2)
	expectIn(t, plan(2, addressesAt(9)), "node 2 has not answered at its new address.")
	expectIn(t, plan(2, samePeer), "because there is no answer from nodes 2 and 3.")
}

func TestAStoppingVoterCountsForNoChange(t *testing.T) {
	f, leader := ledByFirst(t)
	f.machines[1].node.Drain()
	f.wait(testElection / 2)
	expectIn(t, outcome(leader.RequestMembers(MemberRequest{Remove: ids(3)})), "because node 2 is stopping")
}

func TestReplaceUnderAListNamesTheMemberAndNeedsNoSecondChange(t *testing.T) {
	f, leader := ledByFirst(t)
	store := consensus.StoreID{99}
	expectIn(t, outcome(leader.Replace(5, store, true)), "no node 5")
	expectIn(t, outcome(leader.Replace(1, store, true)), "leader's store")
	expectIn(t, outcome(leader.Replace(2, consensus.StoreID{2}, false)), "done 2")
	expectIn(t, outcome(f.ask(func(n *Node) (Progress, error) { return n.Replace(2, store, true) })), "done 2")
	if leader.Up(2) {
		t.Error("the new store is taken to be up, because the old one was")
	}
	expectIn(t, leader.Learner(2)+".", "node 2 to answer.")
}

func TestReplaceUnderOlderRulesProposesOnce(t *testing.T) {
	f := newFleet(t, 3, func(c *Config) { c.Settings.Version = lock.ExtendedVersion })
	f.must(MemberRequest{Lead: 1})
	f.wait(testElection)
	leader, store := f.machines[0].node, consensus.StoreID{99}
	expectIn(t, outcome(leader.Replace(3, consensus.StoreID{2}, true)), "belongs to node 2")
	for range 2 {
		expectIn(t, outcome(leader.Replace(3, store, true)), "waits for the replacement")
	}
	expectIn(t, outcome(leader.Replace(3, consensus.StoreID{98}, true)), "refused: another store")
	f.wait(testHeartbeat)
	expectIn(t, outcome(leader.Replace(3, store, true)), "done 3")
}

func TestOnlyTheLeaderSaysWhatALearnerWaitsFor(t *testing.T) {
	f, leader := ledByFirst(t)
	if got := leader.Learner(2) + leader.Learner(5) + f.machines[1].node.Learner(4); got != "" {
		t.Errorf("got %q", got)
	}
	f.machines[3].misses = consensus.MsgHeartbeat
	f.wait(testElection + 2*testHeartbeat)
	expectIn(t, leader.Learner(4), "a second learner")
	f.wait(testElection)
	expectIn(t, leader.Learner(4), "node 4 to catch up")
}

func TestAPromotionSaysHowItStandsAndIsNotRepeatedAtOnce(t *testing.T) {
	f := newFleet(t, 3)
	f.must(MemberRequest{Lead: 1})
	f.stop(3)
	leader, replacement := f.machines[0].node, f.join(3)
	checking := func() bool { return leader.ChangeState().Phase == consensus.ChangeChecking }
	for !checking() { // round by round, since f.pass would complete the promotion
		f.dial(f.machines[0])
		f.dial(replacement)
		if !f.round() {
			f.now += testHeartbeat / 10
		}
		if f.now > 60*second {
			t.Fatal("the promotion does not begin")
		}
	}
	began := leader.now
	expectIn(t, leader.Learner(3), "its promotion to be chosen")
	leader.promotionErr = errors.New("no")
	expectIn(t, leader.Learner(3), "which is refused: no")
	if leader.promoteAt != began+stepTimeouts*testElection {
		t.Errorf("the next attempt is %d ns later", leader.promoteAt-began)
	}
}

func TestOnlyALearnerThatHasCaughtUpAndReplacesNobodyIsASpare(t *testing.T) {
	f, leader := ledByFirst(t)
	has := leader.core.State().Commit
	if !leader.isSpare(4, has) || leader.isSpare(2, has) || leader.isSpare(5, has) {
		t.Error("the wrong members are spares")
	}
	leader.stats.health.overdue = 0
	if slot := leader.list.Slot; !leader.isSpare(4, slot) || leader.isSpare(4, slot-1) {
		t.Error("a spare need not have exactly the list")
	}
	if leader.stats.health.overdue = has + 1; leader.isSpare(4, has) {
		t.Error("a spare may be behind")
	}

	f.stop(3)
	replacement := f.join(3)
	replacement.fallback = true // which keeps it a learner
	f.wait(noticeTime)
	if own, seen := replacement.node.ownCondition(), leader.ownReport().members[2].condition; own != Learner || seen != Learner {
		t.Errorf("a replacement reports condition %d, and the leader %d", own, seen)
	}
}

func TestTheStatusHasRoomForGapsBetweenNumbers(t *testing.T) {
	f, leader := ledByFirst(t)
	f.must(MemberRequest{Remove: ids(3)})
	f.expect(ids(1, 2, 4), nil)
	s := leader.Status()
	got := fmt.Sprint(s.Health[1].Reaches, s.Health[2].Reaches, s.Followers[0].Alive, s.Followers[1].Alive, s.Followers[2].Alive, s.Followers[3].Alive)
	if got != "[true true true true] [] false true false true" {
		t.Error(got)
	}
	if s := f.machines[1].node.Status(); s.Followers != nil {
		t.Errorf("a follower has the followers %+v", s.Followers)
	}
}

func TestAVoterIsIsolatedOnlyIfItHasOtherVotersAndNoneAnswers(t *testing.T) {
	_, leader := ledByFirst(t)
	if leader.PeerDisconnected(2); leader.isolated() {
		t.Error("it is isolated although a voter answers")
	}
	if leader.PeerDisconnected(3); !leader.isolated() {
		t.Error("a learner keeps it from being isolated")
	}
	if newFleet(t, 1).leader().node.isolated() {
		t.Error("a sole voter is isolated")
	}
}

func TestASoleVoterWakesWhenItHasListenedAndIgnoresAClusterWithoutAList(t *testing.T) {
	_, m := restartedSoleVoter(t)
	until := m.now + listenTime
	m.now = until - 1
	if m.flush(); m.out.Wake != until {
		t.Errorf("it wakes at %d, want %d", m.out.Wake, until)
	}
	why := errors.New("another cluster")
	if err := m.node.dialledByAnotherCluster(&consensus.Hello{Node: 2}, why); err != why || !m.node.Status().Listening {
		t.Errorf("without a list: %v", err)
	}
	expectIn(t, m.node.dialledByAnotherCluster(&consensus.Hello{Node: 2, Applied: 1}, why), "another cluster; node 1 grants nothing")
}

func TestRedirectsAreCountedByHostForOneLeaderAndReportedMostOftenFirst(t *testing.T) {
	n := newReplica(t).node
	redirect := func(leader consensus.NodeID, address string, times int) {
		n.lead.leader = leader
		n.countRedirects(slices.Repeat([]string{address}, times))
	}
	redirect(3, "b:1", 5)
	for range 2 {
		redirect(2, "a:1", redirectsReported)
		redirect(0, "a:1", 1)
		redirect(3, "", 0)
		redirect(2, "b:1", redirectsReported+1)
		n.now += redirectsSpan
	}
	got := n.Redirected()
	if len(got) != 2 || got[0].Host != "b" || got[0].Count != 2*redirectsReported+2 || got[1].Count != 2*redirectsReported {
		t.Errorf("it reports %+v", got)
	}
	n.now += redirectsGap
	if redirect(2, "a:1", 1); len(n.Redirected()) != 0 {
		t.Errorf("after a gap it reports %+v", n.Redirected())
	}
}

func TestAStandaloneServerNamesNoLeaderAndAClusterOfOneItself(t *testing.T) {
	alone := newReplica(t, func(c *Config) { c.Consensus.List = founders(1) })
	if got := alone.node.Status().Leader + newFleet(t, 1).leader().node.Status().Leader; got != addressesAt(1).Client {
		t.Errorf("they name %q", got)
	}
}

func TestASoleVoterStopsWithoutWaitingForASuccessor(t *testing.T) {
	f := newFleet(t, 1)
	f.join(0)
	leader := f.leader().node
	if leader.Drain(); !leader.handedOver() {
		t.Error("it waits")
	}
}

func TestATransferThatTheCoreRefusesForNowIsWaitedOut(t *testing.T) {
	_, leader := ledByFirst(t)
	leader.core.TransferLeadership()
	expectIn(t, outcome(leader.transfer(ids(2))), "waits for another attempt")
}

func TestALearnerCountsAsCaughtUpForATimeoutAfterTheLeaderHasLastLooked(t *testing.T) {
	_, leader := ledByFirst(t)
	look := func(at consensus.MonotonicTime) consensus.MonotonicTime {
		leader.now = at
		leader.promoteLearners()
		return leader.member(4).caughtUpUntil - testElection
	}
	first := leader.promoteAt
	next := first + testHeartbeat/2
	if look(first) != first || look(next-1) != first || look(next) != next {
		t.Error("it does not look twice in a heartbeat")
	}
	leader.now = next + testElection - 1
	expectIn(t, leader.Learner(4), "a second learner")
	leader.now++
	expectIn(t, leader.Learner(4), "to catch up")
	expectIn(t, leader.learnerLacks(5), "node 5 to answer")
}

func TestAHelloMakesItsSenderAContactAtOnceButNotAListedOne(t *testing.T) {
	f, leader := ledByFirst(t)
	h, _ := f.machines[1].node.Hello()
	l := h.Newest.Unpack()
	l.Slot, l.Members[3].Store = 1000, consensus.StoreID{99}
	l.Members = append(l.Members, consensus.Member{Node: 5, Store: consensus.StoreID{5}, Addresses: addressesAt(5)})
	h.Newest, h.Done = l.Pack(), l.Slot
	expectIn(t, leader.HandleHello(&h, Program{}), "<nil>")
	if m := leader.member(4); m.store != (consensus.StoreID{99}) || m.listed || !leader.member(3).listed {
		t.Errorf("node 4 is %+v", m)
	}
	if at := leader.addressesOf(5); at == nil || *at != addressesAt(5) {
		t.Errorf("node 5 is at %+v", at)
	}
}

func TestALearnerBesideTheMostVotersWaitsOnlyForARemoval(t *testing.T) {
	f := newFleet(t, consensus.MaxVoters)
	f.join(0)
	f.wait(testElection)
	if got := f.leader().node.Learner(6); got != "a voter to be removed" {
		t.Errorf("it waits for %s", got)
	}
}

func TestAStoppingLeaderPromotesNobody(t *testing.T) {
	f := newFleet(t, 1)
	f.join(0)
	late := f.join(0)
	late.fallback = true // which holds the promotion back
	f.wait(testElection)
	leader := f.leader().node
	leader.PeerConnected(3, Dialled{Address: late.at.Peer})
	leader.Drain()
	leader.now = leader.promoteAt
	if leader.promoteLearners(); len(leader.dueForPromotion()) != 2 || leader.ChangeState().Phase != consensus.ChangeNone {
		t.Errorf("%v are due, and the change is %+v", leader.dueForPromotion(), leader.ChangeState())
	}
}

func TestANodeGoesByANewListWithoutWaitingForAHello(t *testing.T) {
	f := newFleet(t, 1)
	f.must(f.joinRequest(0))
	if leader := f.leader().node; leader.member(2) == nil || len(leader.Status().Health) != 2 {
		t.Errorf("it has the contacts %+v", leader.others)
	}
}
