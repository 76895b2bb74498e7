package backend

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/internal/logqueue"
	"ticketing/internal/memberlist"
	"ticketing/lock"
	"ticketing/loop"
	"ticketing/node"
	"ticketing/server/internal/admin"
)

// soleVoter is a cluster of one on a real loop. It has no transport, so it dials and serves none
// of the addresses in its list.
type soleVoter struct {
	t       *testing.T
	replica *Replica
}

func startSoleVoter(t *testing.T, at consensus.Addresses) *soleVoter {
	// Each reading is a tenth of a second later, so that the node's waits pass within a few polls.
	var now atomic.Int64
	clock := func() consensus.MonotonicTime { return consensus.MonotonicTime(now.Add(int64(time.Second / 10))) }
	self := consensus.Member{Node: 1, Store: consensus.StoreID{1}, Voter: true, Addresses: at}
	list := consensus.MemberList{Cluster: consensus.ClusterID{1}, Members: []consensus.Member{self}}
	return &soleVoter{t, startLoop(t, newMember(t, 1, list, clock()), clock)}
}

// newMember returns a node whose store's ID is its number.
func newMember(t *testing.T, id consensus.NodeID, list consensus.MemberList, now consensus.MonotonicTime) *node.Node {
	n, err := node.New(node.Config{
		Consensus: consensus.Config{Node: id, Store: consensus.StoreID{byte(id)}, List: list, Seed: uint64(id),
			Heartbeat: consensus.MonotonicTime(time.Second), ElectionTimeout: consensus.MonotonicTime(2 * time.Second)},
		Settings:     lock.Settings{Version: lock.Version, MaxKeys: 1, MaxWaiters: 1, MaxWaitersPerKey: 1},
		MaxInflight:  10,
		PingInterval: consensus.MonotonicTime(time.Second),
	}, consensus.Recovered{}, nil, now)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// startLoop runs n on a loop that has no transport.
func startLoop(t *testing.T, n *node.Node, clock func() consensus.MonotonicTime) *Replica {
	l, err := loop.Start(loop.Config{Sequencer: n, IOLoops: 1, Listen: "127.0.0.1:0", MaxConns: 1, Limits: loop.DefaultLimits(),
		Log: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet(), Clock: clock,
		Auth: loop.Auth{Account: func([]byte) loop.Account { return loop.Account{} }, Loads: func() uint64 { return 0 }}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		l.Drain(0)
		<-l.Done()
	})
	return &Replica{Node: n, Loop: l}
}

// backend returns one whose audit log calls audited at its first line. That is after a request has
// been planned, and before its first step.
func (s *soleVoter) backend(audited func()) *Backend {
	log := logqueue.NewLogger(logqueue.NewWriter(&firstLine{then: audited}), "text", slog.LevelError)
	b := New(Config{Member: &memberlist.List{Self: 1}, Log: log})
	b.Attach(s.replica)
	return b
}

func (s *soleVoter) onLoop(f func(*node.Node)) {
	if err := s.replica.Loop.Do(s.t.Context(), func() { f(s.replica.Node) }); err != nil {
		s.t.Error(err)
	}
}

// beginMove takes the first step of a move, which then ends by itself.
func (s *soleVoter) beginMove(to consensus.Addresses) {
	s.onLoop(func(n *node.Node) {
		p, err := n.RequestMembers(node.MemberRequest{Set: &node.SetRequest{Node: 1, Addresses: to}})
		if n.ChangeState().Phase == consensus.ChangeNone {
			s.t.Errorf("the move has not begun: %+v, %v", p, err)
		}
	})
}

// firstLine is a log that calls a function when its first line is written.
type firstLine struct {
	once sync.Once
	then func()
}

func (f *firstLine) Write(line []byte) (int, error) {
	f.once.Do(f.then)
	return len(line), nil
}

// Two commands at once must end as if one had come after the other.
func TestAMoveGoesByTheAddressesThatTheMemberHasAtItsTurn(t *testing.T) {
	plain := consensus.Addresses{Client: "a:1", Peer: "a:2"}
	withTLS := consensus.Addresses{Client: "a:1", Peer: "a:2", TLS: "a:4"}
	moved := consensus.Addresses{Client: "e:5225", Peer: "e:5226", HTTP: "e:5280"}
	movedWithTLS := consensus.Addresses{Client: "e:5225", Peer: "e:5226", HTTP: "e:5280", TLS: "e:4"}
	for name, tc := range map[string]struct {
		before, first, want consensus.Addresses
		second, refusal     string
	}{
		"a new port stays":          {before: plain, first: withTLS, second: "e", want: movedWithTLS},
		"a dropped port stays away": {before: withTLS, first: plain, second: "e", want: moved},
		"HTTP is not dropped":       {before: plain, first: moved, second: "b:1,b:2", want: moved, refusal: "add http="},
	} {
		t.Run(name, func(t *testing.T) {
			s := startSoleVoter(t, tc.before)
			b := s.backend(func() { s.beginMove(tc.first) })
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if _, err := askLeader(ctx, b, func(n *node.Node) (struct{}, node.Progress, error) {
				return struct{}{}, node.Progress{Done: n.Serving() && n.ChangeState().Phase == consensus.ChangeNone}, nil
			}); err != nil {
				t.Fatal(err)
			}
			_, err := b.changeMembers(ctx, admin.MemberChange{Set: 1, Address: tc.second})
			if !strings.Contains(fmt.Sprint(err), cmp.Or(tc.refusal, "<nil>")) {
				t.Errorf("the second command gives %v", err)
			}
			s.onLoop(func(n *node.Node) {
				if got := n.List().Members[0].Addresses; got != tc.want {
					t.Errorf("the member is at %+v, want %+v", got, tc.want)
				}
			})
		})
	}
}

// electLeader passes messages among three new members until one of them serves, and returns that
// one and the time.
func electLeader(t *testing.T) (*node.Node, consensus.MonotonicTime) {
	const step = consensus.MonotonicTime(10 * time.Millisecond)
	list := consensus.Founders(3)
	nodes := map[consensus.NodeID]*node.Node{}
	for _, m := range list.Members {
		nodes[m.Node] = newMember(t, m.Node, list, step)
	}
	for now := step; now < consensus.MonotonicTime(time.Minute); now += step {
		for _, m := range list.Members {
			n := nodes[m.Node]
			var out node.Output
			n.EndRound(now, &out)
			for _, w := range out.Writes {
				n.Persisted(w.Seq)
			}
			hello, ready := n.Hello()
			for _, other := range list.Members {
				if ready && out.Hello && other.Node != m.Node {
					if err := nodes[other.Node].HandleHello(&hello, node.Program{Rules: lock.Version}); err != nil {
						t.Fatal(err)
					}
				}
			}
			for _, s := range out.Sends {
				nodes[s.To].Message(m.Node, &s.Message)
			}
			if n.Serving() && n.ChangeState().Phase == consensus.ChangeNone {
				return n, now
			}
		}
	}
	t.Fatal("no member serves after a minute")
	return nil, 0
}

// The others may have elected a successor since they last answered.
func TestALeaderThatIsCutOffCallsNoRequestDone(t *testing.T) {
	leader, now := electLeader(t)
	self := leader.Status().Consensus.Leader
	log := logqueue.NewLogger(logqueue.NewWriter(io.Discard), "text", slog.LevelError)
	b := New(Config{Member: &memberlist.List{Self: self}, Log: log})
	// The clock stands still, so that the leader does not notice that nobody answers. It must run for the loop to stop.
	var passed, perReading atomic.Int64
	defer perReading.Store(int64(time.Second))
	b.Attach(startLoop(t, leader, func() consensus.MonotonicTime { return now + consensus.MonotonicTime(passed.Add(perReading.Load())) }))

	// Only the caller's patience ends the request, and it must last until the request has taken its first step.
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, err := b.changeMembers(ctx, admin.MemberChange{Lead: int(self)})
	if !strings.Contains(fmt.Sprint(err), "to confirm the leader") {
		t.Errorf("the request gives %v", err)
	}
}
