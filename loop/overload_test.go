package loop

import (
	"slices"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/node/exchange"
	"ticketing/proto"
	"ticketing/test/kit/require"
)

// overloadedSequencer has work for one round after another. In the round that takes a request it sends the next.
type overloadedSequencer struct {
	*fakeSequencer
	send             chan func() // provides the function that sends a request
	sender           func()
	arrived          bool
	rounds, measured int
	waited           chan int // by each request, in rounds
}

func (s *overloadedSequencer) Submit(edge int, up *exchange.Submission) {
	s.arrived = s.arrived || up.Counts.Requests > 0
	s.fakeSequencer.Submit(edge, up)
}

func (s *overloadedSequencer) EndRound(now consensus.MonotonicTime, out *node.Output) {
	s.fakeSequencer.EndRound(now, out)
	s.rounds++
	if s.arrived && s.measured < cap(s.waited) {
		first := s.sender == nil
		if first {
			s.sender = <-s.send
		}
		s.sender()
		if !first {
			s.measured++
			s.waited <- s.rounds // last, because it may end the test
		}
		s.arrived, s.rounds = false, 0
	}
	if s.sender != nil && s.measured < cap(s.waited) {
		out.Overloaded, out.Wake = true, now
	}
}

// A renewal can go first only once it is read, so the backlog must collect in the sequencer and not in the sockets.
func TestAnOverloadedServerReadsItsSocketsBetweenRounds(t *testing.T) {
	s := &overloadedSequencer{fakeSequencer: newFakeReplica(), send: make(chan func(), 1), waited: make(chan int, 50)}
	c := start(t, func(cfg *Config) { cfg.Sequencer, cfg.IOLoops = s, 1 }).connect(t)
	send := func() { c.write(proto.AppendAcquire(nil, 60, 60, 1, []byte("wait"))) }
	s.send <- send
	send()
	require.Eventually(t, "all requests", func() bool { return len(s.waited) == cap(s.waited) })
	var waited []int
	for range cap(s.waited) {
		waited = append(waited, <-s.waited)
	}
	if slices.Min(waited) > 1 { // a busy machine may add rounds to some
		t.Errorf("the requests have waited in the socket for %v rounds", waited)
	}
}

// announcingSequencer learns of a leader, and then wants one round after another, as if heartbeats were due, until
// some clients have been told.
type announcingSequencer struct {
	*fakeSequencer
	sentBytes func() uint64 // to all clients; nil unless the sequencer is waiting for the first announcement
	before    uint64
	meanwhile chan uint64 // gets the bytes that had been sent by the first round after that
}

func (s *announcingSequencer) announce(sentBytes func() uint64) {
	s.view.Leader, s.view.LeaderAddress = 2, exchange.Address{Plain: "leader:5225"}
	s.downs[0].View = new(s.view)
	s.sentBytes, s.before = sentBytes, sentBytes()
}

func (s *announcingSequencer) EndRound(now consensus.MonotonicTime, out *node.Output) {
	s.fakeSequencer.EndRound(now, out)
	switch {
	case s.sentBytes == nil:
	case s.sentBytes() == s.before:
		out.Wake = now
	default:
		s.meanwhile <- s.sentBytes() - s.before
		s.sentBytes = nil
	}
}

// Otherwise a member with many clients would miss heartbeats after each election, and so cause the next one.
func TestTheSequencerRunsWhileALeaderIsAnnouncedToManyClients(t *testing.T) {
	s := &announcingSequencer{fakeSequencer: newFakeReplica(), meanwhile: make(chan uint64, 1)}
	ts := start(t, func(cfg *Config) { cfg.Sequencer, cfg.IOLoops, cfg.Limits.KeepAlive = s, 1, time.Hour })
	clients := make([]*client, 700)
	for i := range clients {
		clients[i] = ts.connect(t)
	}
	require.Eventually(t, "all clients", func() bool { return look(s.fakeSequencer, func() int { return s.open }) == len(clients) })
	if err := ts.Do(t.Context(), func() { s.announce(ts.metrics.sentBytes.Get) }); err != nil {
		t.Fatal(err)
	}
	for i, c := range clients {
		if got := c.next(); got.Op != 'L' {
			t.Fatalf("client %d got %+v", i, got)
		}
	}
	if told := int(<-s.meanwhile) / len(proto.AppendLeader(nil, "leader:5225")); told >= len(clients) {
		t.Errorf("no round ran until %d clients had been told", told)
	}
}
