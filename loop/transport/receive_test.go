package transport

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/proto/peer"
	"ticketing/test/kit/require"
)

// receiver is the real replica of node 1 behind a Transport without sockets. The test plays node 2.
type receiver struct {
	*Transport
	node     *node.Node
	messages int // that have reached the replica
}

type countingSequencer struct {
	*node.Node
	messages *int
}

func (s countingSequencer) Message(consensus.NodeID, *consensus.Message) { *s.messages++ }

func newReceiver() *receiver {
	const second = consensus.MonotonicTime(time.Second)
	list := consensus.Founders(3)
	list.Cluster = consensus.ClusterID{1}
	for i := range list.Members {
		list.Members[i].Store = consensus.StoreID{byte(i + 1)}
	}
	r := &receiver{node: require.Value(node.New(node.Config{
		Consensus:   consensus.Config{Node: 1, Store: consensus.StoreID{1}, List: list, Seed: 1, Heartbeat: second, ElectionTimeout: 2 * second},
		Settings:    lock.Settings{Version: lock.Version, MaxKeys: 1, MaxWaiters: 1, MaxWaitersPerKey: 1},
		MaxInflight: 1,
	}, consensus.Recovered{}, nil, second))}
	var out node.Output
	r.node.EndRound(second, &out)
	for _, w := range out.Writes {
		r.node.Persisted(w.Seq)
	}
	log := slog.New(slog.DiscardHandler)
	r.Transport = &Transport{
		cfg: &Config{Self: func() peer.Identity { return peer.Identity{Node: 1} }}, metrics: newPeerMetrics(metrics.NewSet()), warnings: newRateLimitedLogger(log),
		driver: Driver{Sequencer: countingSequencer{r.node, &r.messages}, Call: func(f func()) { f() }, Log: log},
	}
	r.members[1] = &member{id: 2}
	return r
}

// process is a run of node 2's program, with the IDs of the runs before it, newest first.
type process struct {
	id     uint64
	before []uint64
}

var (
	original  = process{20, []uint64{10}}
	successor = process{30, []uint64{20, 10}}
)

// hello is that of a process which has met the receiver, and whose promise and log have come that far.
func (r *receiver) hello(p process, promised uint64, last consensus.Slot) consensus.Hello {
	h, _ := r.node.Hello()
	h.Node, h.Store, h.KnownProcesses = 2, consensus.StoreID{2}, [consensus.MaxMembers]uint64{h.Self.Process}
	h.Self = consensus.LastSeen{Incarnation: uint64(len(p.before) + 1), Process: p.id, Promised: consensus.Ballot{Round: promised, Node: 3}, Last: last}
	copy(h.History[:], p.before)
	return h
}

// connection is one that node 2 has dialled. Its handshake ends with its first frame.
type connection struct {
	in        *Incoming
	rejection string
	closed    bool
}

func (c *connection) WriteLast(b []byte) { c.rejection = string(b) }
func (c *connection) Close()             { c.closed = true }

func (r *receiver) connect() *connection {
	r.arrivals++
	return &connection{in: &Incoming{t: r.Transport, member: r.members[1], arrival: r.arrivals}}
}

// say sends a hello, and a message behind it.
func (c *connection) say(h consensus.Hello) {
	if c.in.stream == nil {
		c.in.Opened(c)
	}
	ping := consensus.Ping(2)
	c.in.Received(peer.AppendMessage(peer.AppendHello(nil, &h), &ping))
}

// interleavings returns all orders of the events of some connections, as the numbers of those connections.
func interleavings(events []int) (orders [][]int) {
	for i, left := range events {
		if left == 0 {
			continue
		}
		rest := slices.Clone(events)
		rest[i]--
		for _, order := range interleavings(rest) {
			orders = append(orders, append([]int{i}, order...))
		}
	}
	if orders == nil {
		return [][]int{nil}
	}
	return orders
}

// Node 2 dials three times, and says hello twice in each connection. The first two then end.
func TestNoOrderOfItsConnectionsMakesASoundMemberAStaleCopy(t *testing.T) {
	const hellos = 2
	for name, senders := range map[string][3]process{
		"one process":      {original, original, original},
		"an early restart": {original, successor, successor},
		"a late restart":   {original, original, successor},
	} {
		for _, order := range interleavings([]int{hellos + 1, hellos + 1, hellos}) {
			r := newReceiver()
			connections := []*connection{r.connect(), r.connect(), r.connect()}
			var said [3]int
			for _, i := range order {
				if said[i] == hellos {
					connections[i].in.Closed()
					continue
				}
				progress := 1 + i*hellos + said[i]
				h := r.hello(senders[i], uint64(progress), consensus.Slot(progress))
				if said[i] == 0 && (i == 0 || senders[i].id != senders[i-1].id) {
					clear(h.KnownProcesses[:]) // it has just started
				}
				said[i]++
				if connections[i].say(h); connections[i].rejection != "" || r.node.HasStaleStore(2) {
					t.Fatalf("%s, in the order %v: node 2 is rejected: %q", name, order, connections[i].rejection)
				}
			}
			if last := connections[2]; last.closed || r.members[1].inUse() != last.in {
				t.Fatalf("%s, in the order %v: the last connection is not in use", name, order)
			}
		}
	}
}

func TestAStaleCopyIsRejectedAtItsNextDialAtTheLatest(t *testing.T) {
	for name, stale := range map[string]func(*receiver) consensus.Hello{
		"a disk from before the last start":     func(r *receiver) consensus.Hello { return r.hello(process{21, original.before}, 5, 5) },
		"a disk from before the last entry":     func(r *receiver) consensus.Hello { return r.hello(successor, 5, 4) },
		"a memory from before the last entry":   func(r *receiver) consensus.Hello { return r.hello(original, 5, 4) },
		"a memory from before the last promise": func(r *receiver) consensus.Hello { return r.hello(original, 4, 5) },
	} {
		for _, overtaken := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", overtaken: ", overtaken), func(t *testing.T) {
				r := newReceiver()
				older, ofOriginal := r.connect(), r.connect()
				ofOriginal.say(r.hello(original, 5, 5))
				if overtaken {
					if older.say(stale(r)); !older.closed {
						t.Error("the copy has no reason to dial again")
					}
				}
				newer := r.connect()
				if newer.say(stale(r)); !strings.Contains(newer.rejection, consensus.ErrStaleCopy.Error()) || !r.node.HasStaleStore(2) {
					t.Errorf("the copy is told %q", newer.rejection)
				}
				if ofOriginal.say(r.hello(original, 6, 6)); ofOriginal.closed || r.messages != 2 {
					t.Errorf("%d messages have counted, want the original's two", r.messages)
				}
			})
		}
	}
}

// A machine that is cloned with its memory is the same process, so its first hello passes.
func TestACloneThatFallsBehindCannotSendInAnOvertakenConnection(t *testing.T) {
	r := newReceiver()
	ofClone, ofOriginal := r.connect(), r.connect()
	ofClone.say(r.hello(original, 5, 5))
	ofOriginal.say(r.hello(original, 6, 6))
	if ofClone.say(r.hello(original, 5, 5)); !ofClone.closed || r.messages != 2 {
		t.Errorf("closed: %v, and %d messages have counted, want 2", ofClone.closed, r.messages)
	}
}

func TestACloneThatNobodyDialsDoesNotOvertakeItsOriginal(t *testing.T) {
	r := newReceiver()
	ofOriginal, ofClone := r.connect(), r.connect()
	ofOriginal.say(r.hello(original, 5, 5))
	clone := r.hello(successor, 5, 5)
	clear(clone.KnownProcesses[:])
	ofClone.say(clone)
	if ofOriginal.say(r.hello(original, 6, 6)); ofOriginal.closed || r.messages != 2 {
		t.Errorf("closed: %v, and %d messages have counted, want the original's two", ofOriginal.closed, r.messages)
	}
}
