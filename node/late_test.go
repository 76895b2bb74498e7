package node

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/edge"
	"ticketing/node/exchange"
)

// formerTerm gives r's node a term that was superseded, and that withholds one outcome.
func (r *replica) formerTerm(o lock.Outcome) *term {
	t := &term{ballot: consensus.Ballot{Node: 1}, phase: termSuperseded, inherited: true, giveUpAt: r.now + lateAnswerMax, clockOffset: r.now}
	t.withhold(&o, 0)
	r.node.lead.former = append(r.node.lead.former, t)
	return t
}

// results ends a round, and returns and forgets the results of its answers.
func (r *replica) results() (list []lock.Result) {
	r.flushNode()
	for _, a := range r.out.Deliveries[0].Answers {
		list = append(list, a.Result)
	}
	r.out.Deliveries[0].Reset()
	return list
}

func (r *replica) expectResults(what string, want ...lock.Result) {
	r.t.Helper()
	if got := r.results(); !slices.Equal(got, want) {
		r.t.Errorf("%s: the results are %d, want %d", what, got, want)
	}
}

func TestALateGrantIsReportedOnlyWhileItIsFreshAndItsLeaseRuns(t *testing.T) {
	for _, tc := range []struct {
		age, leaseUsed consensus.MonotonicTime
		token          uint64
		want           lock.Result
	}{
		{lateAnswerMax, second - 1, 1001, lock.Granted},
		{lateAnswerMax + 1, 0, 1001, exchange.Unknown},
		{0, second, 1001, exchange.Unknown},
		{0, 0, 1002, exchange.Unknown},
	} {
		r := newReplica(t)
		c := r.open(edge.V2{})
		r.acquire(c, "k", 0, 1, 1)
		r.settle()
		r.now += tc.leaseUsed
		r.release(c, "other", 1) // moves log time on
		r.settle()
		key := []byte("k")
		r.formerTerm(lock.Outcome{Result: lock.Granted, Conn: c.ID(), Token: tc.token, Key: key}).withheld[0].proposedAt -= tc.age
		key[0] = 'x' // the table reuses it
		r.expectResults(fmt.Sprintf("%+v", tc), tc.want)
	}
}

func TestNoAnswerOvertakesOneThatAnEarlierTermWithholds(t *testing.T) {
	r := newReplica(t)
	c := r.open(edge.V2{}).ID()
	first := r.formerTerm(lock.Outcome{Result: lock.Kept, Conn: c})
	first.phase = termAhead
	r.formerTerm(lock.Outcome{Result: lock.Released, Conn: c})
	r.node.lead.withhold(&lock.Outcome{Result: lock.NotHeld, Conn: c}, 0)
	r.expectResults("while the first is not settled")
	first.phase = termSuperseded
	r.expectResults("once it is", lock.Kept, lock.Released, lock.NotHeld)

	r.formerTerm(lock.Outcome{Result: lock.Kept, Conn: c}).phase = termAhead
	r.now += lateAnswerMax - 1
	r.node.lead.former[0].withheld[0].proposedAt = r.now
	r.node.lead.withhold(&lock.Outcome{Result: lock.NotHeld, Conn: c}, 0)
	r.expectResults("before its time is up")
	r.now++
	r.expectResults("when it is", exchange.Unknown, lock.NotHeld)
	r.expectResults("afterwards")
}

func TestAFormerTermThatWithholdsNothingHoldsUpNothing(t *testing.T) {
	r := newReplica(t)
	c := r.open(edge.V2{}).ID()
	waiting := r.formerTerm(lock.Outcome{})
	waiting.phase, waiting.withheld = termAhead, nil
	r.formerTerm(lock.Outcome{Result: lock.Released, Conn: c})
	r.expectResults("behind a term that withholds nothing", lock.Released)
}

// The age of an outcome is measured by this node's clock, however far log time is from that.
func TestAnOutcomeIsDatedByItsProposal(t *testing.T) {
	s := newSuccession(t)
	s.handOver(s.old, s.next)
	n := s.next.node
	n.lead.withhold(&lock.Outcome{}, consensus.LogTime(n.logTime()))
	if got := n.lead.withheld[0].proposedAt; got != n.now {
		t.Errorf("proposed at %d, and dated %d", n.now, got)
	}
}

func TestOnlyTheTermOfAnEntryAnswersItsRequests(t *testing.T) {
	ballot := func(round uint64) consensus.Ballot { return consensus.Ballot{Round: round, Node: 1} }
	l := leadership{term: term{ballot: ballot(4)}, former: []*term{{ballot: ballot(1), phase: termSuperseded}, {ballot: ballot(2)}}}
	for round, want := range []*term{nil, nil, l.former[1], nil, &l.term} {
		if got := l.termOf(ballot(uint64(round))); got != want {
			t.Errorf("round %d: got %+v, want %+v", round, got, want)
		}
	}
}

func TestAStoppingNodeGivesUpWhatItCannotSettle(t *testing.T) {
	tr := newTrio(t)
	r := tr.leader(nil)
	tr.cut = r.id()
	for _, m := range r.node.others {
		r.node.PeerDisconnected(m.id)
	}
	r.formerTerm(lock.Outcome{Result: lock.Kept, Conn: r.open(edge.V2{}).ID()}).phase = termAhead
	r.node.Drain()
	r.node.Submit(0, &exchange.Submission{Draining: true})
	if r.expectResults("at the end of the drain", exchange.Unknown); !r.out.Idle || r.node.view().Settling {
		t.Errorf("idle: %t, and the view is %+v", r.out.Idle, r.node.view())
	}
}

func TestAStoppingNodeThatHasLedKeepsRedirectsWaitingForItsSuccessor(t *testing.T) {
	s := newSuccession(t)
	s.old.node.Drain()
	s.next.node.Drain()
	if !s.old.node.view().Settling || s.next.node.view().Settling {
		t.Error("exactly the leader must be settling")
	}
	s.next.node.edges.progress[0].sent++ // so that its drain goes on
	s.cut = 6 - s.old.id() - s.next.id()
	s.pass(s.next.node.isLeader)
	if !s.next.node.view().Settling {
		t.Error("a node that is elected while it stops is not settling")
	}
}

func TestAStoppingLeaderStaysUntilItsTimeIsUpIfNobodyTakesOver(t *testing.T) {
	s := newSuccession(t)
	s.drop = func(_ consensus.NodeID, m *consensus.Send) bool {
		return m.Message.Type == consensus.MsgTransferLeadership
	}
	s.old.node.Drain()
	began := s.old.now
	s.pass(func() bool { return s.old.out.Idle })
	if took := s.old.now - began; took != 2*testElection {
		t.Errorf("idle after %d", took)
	}
}

// The command may have been lost with the earlier term, and a new term's first entry ends what it began.
func TestAStoppingLeaderAnnouncesItsDrainInEachTerm(t *testing.T) {
	s := newSuccession(t)
	s.old.node.edges.progress[0].sent++ // so that the drain goes on
	s.old.node.Drain()
	s.wait(0)
	s.reelect()
	s.wait(testHeartbeat)
	announced := map[consensus.Ballot]int{}
	for _, w := range s.old.disk {
		for _, e := range w.Entries {
			if bytes.Equal(e.Payload, lock.AppendDrain(nil)) {
				announced[e.Origin]++
			}
		}
	}
	if len(announced) != 2 || announced[s.old.node.lead.ballot] != 1 {
		t.Errorf("announced under %v", announced)
	}
}
