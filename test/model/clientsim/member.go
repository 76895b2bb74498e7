package clientsim

import (
	"fmt"
	"slices"
	"time"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/node/edge"
	"ticketing/node/exchange"
)

const electionTimeout = 500 * millisecond

// member is a machine that runs a real replica, with the defaults of ticketd.
type member struct {
	w       *world
	machine machine
	disk    consensus.Recovered
	server  *server // nil while it is down
}

// server is the process of a member. frontend.go and relay.go have its part that faces clients.
type server struct {
	*member
	node       *node.Node
	edge       *edge.Edge
	submission exchange.Submission
	output     node.Output

	isFrozen  bool
	postponed []func() // what has happened while it was frozen
	roundDue  bool
	wakeAt    consensus.MonotonicTime // of the timer for the next round, or 0
	syncedAt  time.Duration           // when its last write will be durable

	isDraining, isDrained bool
	sessions              []*session
	lastLeader            consensus.NodeID
	refusals              []refusal
}

func (m *member) id() consensus.NodeID { return consensus.NodeID(m.machine + 1) }

func machineOf(id consensus.NodeID) machine { return machine(id - 1) }

func (m *member) address() string { return m.machine.String() + ":5225" }

// clock is never 0, which a node takes for "never".
func (m *member) clock() consensus.MonotonicTime {
	return consensus.MonotonicTime(time.Hour + m.w.now())
}

func (m *member) runs() bool { return m.server != nil && !m.server.isFrozen }

func (m *member) start() {
	disk := m.disk
	disk.Entries = slices.Clone(disk.Entries)
	n, err := node.New(m.config(), disk, nil, m.clock())
	if err != nil {
		panic(fmt.Sprintf("BUG: %v does not start: %v", m.machine, err))
	}
	m.w.network.off[m.machine] = false
	m.server = &server{member: m, node: n, edge: edge.New(n.AddEdge())}
	m.server.requestRound()
}

func (m *member) config() node.Config {
	list := consensus.Founders(memberCount)
	for i, each := range m.w.members {
		list.Members[i].Addresses = consensus.Addresses{Client: each.address(), Peer: each.machine.String() + ":5226"}
	}
	const timeout = consensus.MonotonicTime(electionTimeout)
	return node.Config{
		Consensus: consensus.Config{
			Node: m.id(), List: list, Heartbeat: timeout / 5, ElectionTimeout: timeout, CommitNoticesMax: 8, Seed: m.w.random.Uint64(),
		},
		Settings:     lock.Settings{Version: lock.Version, MaxKeys: 1e6, MaxWaiters: 1e6, MaxWaitersPerKey: 1 << 16, TokenSeed: 100},
		MaxInflight:  1 << 16,
		PingInterval: timeout,
		RenewalGap:   consensus.MonotonicTime(50 * millisecond),
		WaiterDelay:  consensus.MonotonicTime(5 * millisecond),
	}
}

func (s *server) isAlive() bool { return s.member.server == s }

// do runs f and then a round, when and if the process can.
func (s *server) do(f func()) {
	switch {
	case !s.isAlive():
	case s.isFrozen:
		s.postponed = append(s.postponed, f)
	default:
		f()
		s.requestRound()
	}
}

func (s *server) after(d time.Duration, f func()) { s.w.after(d, func() { s.do(f) }) }

func (s *server) requestRound() {
	if !s.roundDue {
		s.roundDue = true
		s.w.after(0, s.round)
	}
}

func (s *server) round() {
	if s.roundDue = false; !s.isAlive() || s.isFrozen {
		return
	}
	s.edge.TakeSubmission(&s.submission)
	s.node.Submit(0, &s.submission)
	s.node.EndRound(s.clock(), &s.output)
	if s.output.Err != nil {
		panic(fmt.Sprintf("BUG: %v has failed: %v", s.machine, s.output.Err))
	}
	s.persist(slices.Clone(s.output.Writes))
	for _, send := range s.output.Sends {
		s.tell(s.w.members[machineOf(send.To)], func(n *node.Node) { n.Message(s.id(), &send.Message) })
	}
	for _, to := range s.output.Redials {
		s.node.PeerConnected(to, node.Dialled{})
	}
	if applied := s.output.Applied; len(applied) > 0 {
		s.w.judge.readLog(applied, s.node.Digest())
	}
	s.respond()
	if s.edge.TakeSubmission(&s.submission) || !s.submission.Empty() {
		s.requestRound()
	}
	s.wakeBy(s.output.Wake)
}

// wakeBy sees to a round at that time, unless it is 0.
func (s *server) wakeBy(at consensus.MonotonicTime) {
	if at == 0 || s.wakeAt != 0 && s.wakeAt <= at {
		return
	}
	s.wakeAt = at
	s.after(max(time.Duration(at-s.clock()), time.Microsecond), func() {
		if s.wakeAt == at {
			s.wakeAt = 0
		}
	})
}

// tell carries a message to another member. A cut loses it.
func (m *member) tell(to *member, deliver func(*node.Node)) {
	if receiver := to.server; receiver != nil {
		m.w.carry(m.machine, to.machine, func() { receiver.do(func() { deliver(receiver.node) }) })
	}
}

// persist has no snapshots to write, because a run is too short for one.
func (s *server) persist(writes []consensus.Write) {
	if len(writes) == 0 {
		return
	}
	s.syncedAt = max(s.syncedAt, s.w.now()+between(s.w.random, millisecond/2, 3*millisecond))
	s.after(s.syncedAt-s.w.now(), func() {
		disk := &s.disk
		for _, write := range writes {
			if disk.Promised.Less(write.Promised) {
				disk.Promised = write.Promised
			}
			disk.Commit = max(disk.Commit, write.Commit)
			for _, e := range write.Entries {
				if i := int(e.Slot) - 1; i < len(disk.Entries) {
					disk.Entries[i] = e
				} else {
					disk.Entries = append(disk.Entries, e)
				}
			}
		}
		s.node.Persisted(writes[len(writes)-1].Seq)
	})
}

func (s *server) freeze() (thaw func()) {
	s.isFrozen = true
	return func() {
		postponed := s.postponed
		s.isFrozen, s.postponed = false, nil
		for _, f := range postponed {
			s.do(f)
		}
		s.requestRound()
	}
}

// kill ends the process, and with vanishes its machine too.
func (m *member) kill(vanishes bool) {
	m.server = nil
	m.w.closeSockets(m.machine, vanishes)
	if vanishes {
		return
	}
	for _, other := range m.w.members {
		m.tell(other, func(n *node.Node) { n.PeerDisconnected(m.id()) })
	}
}
