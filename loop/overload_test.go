package loop

import (
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/node/exchange"
	"ticketing/proto"
	"ticketing/test/require"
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
