package node

import (
	"errors"
	"slices"
	"testing"

	"ticketing/consensus"
)

// fleet is a cluster whose members can change. Unlike a trio, its machines dial their contacts by
// address, and get messages only under a hello that they accept.
type fleet struct {
	t        *testing.T
	now      consensus.MonotonicTime
	machines []*machine // by host, from 1; see addressesAt
}

type machine struct {
	*replica
	at       consensus.Addresses
	off      bool
	hung     bool                             // its disk syncs nothing, and it knows that
	fallback bool                             // it is reached, but not at its listed address
	misses   consensus.MessageType            // messages of this type do not reach it
	links    map[consensus.NodeID]*connection // those that it has dialled
}

type connection struct {
	to    *machine
	hello consensus.Hello // the last that was sent on it
}

func newFleet(t *testing.T, size int, change ...func(*Config)) *fleet {
	f := &fleet{t: t, now: second}
	list := founders(size)
	if size == 1 {
		list.Cluster, list.Members[0].Store = consensus.ClusterID{1}, consensus.StoreID{1}
	}
	for _, m := range list.Members {
		f.start(m.Node, m.Addresses, list, change...)
	}
	f.leader()
	f.wait(2 * testElection)
	return f
}

// start runs a new store, whose ID is the number of its machine.
func (f *fleet) start(id consensus.NodeID, at consensus.Addresses, list consensus.MemberList, change ...func(*Config)) *machine {
	s := settings()
	s.TakeOverExpired = false
	cfg := Config{
		Consensus: consensus.Config{Node: id, List: list, Store: f.nextStore(),
			Heartbeat: testHeartbeat, ElectionTimeout: testElection, Seed: uint64(len(f.machines) + 1)},
		Settings: s, MaxInflight: 10, PingInterval: testElection,
	}
	for _, c := range change {
		c(&cfg)
	}
	m := &machine{at: at, links: map[consensus.NodeID]*connection{}}
	cfg.StoreCondition = func() Condition {
		if m.hung {
			return DiskHung
		}
		return Healthy
	}
	n, err := New(cfg, consensus.Recovered{}, nil, f.now)
	if err != nil {
		f.t.Fatal(err)
	}
	m.replica = (&replica{t: f.t, now: f.now}).attach(n)
	f.machines = append(f.machines, m)
	return m
}

func (f *fleet) nextStore() consensus.StoreID { return consensus.StoreID{byte(len(f.machines) + 1)} }

// joinRequest is that of the next machine.
func (f *fleet) joinRequest(replaces consensus.NodeID) MemberRequest {
	at := addressesAt(consensus.NodeID(len(f.machines) + 1))
	return MemberRequest{Join: &JoinRequest{Store: f.nextStore(), Addresses: at, Replaces: replaces}}
}

// join adds the next machine, and starts it.
func (f *fleet) join(replaces consensus.NodeID) *machine {
	f.t.Helper()
	r := f.joinRequest(replaces)
	id := f.must(r).Node
	return f.start(id, r.Join.Addresses, f.leader().node.List())
}

// ask repeats a step at whichever node leads, until it is done or refused.
func (f *fleet) ask(step func(*Node) (Progress, error)) (p Progress, err error) {
	f.t.Helper()
	f.pass(func() bool {
		for _, m := range f.running() {
			if p, err = step(m.node); !errors.Is(err, ErrNotLeader) {
				return p.Done || err != nil
			}
		}
		return false
	})
	return p, err
}

func (f *fleet) request(r MemberRequest) (Progress, error) {
	f.t.Helper()
	return f.ask(func(n *Node) (Progress, error) { return n.RequestMembers(r) })
}

func (f *fleet) must(r MemberRequest) Progress {
	f.t.Helper()
	p, err := f.request(r)
	if err != nil {
		f.t.Fatal(err)
	}
	return p
}

func (f *fleet) running() []*machine {
	return slices.DeleteFunc(slices.Clone(f.machines), func(m *machine) bool { return m.off })
}

func (f *fleet) leader() (leader *machine) {
	f.t.Helper()
	f.pass(func() bool {
		for _, m := range f.running() {
			if m.node.Serving() {
				leader = m
			}
		}
		return leader != nil
	})
	return leader
}

// stop switches machines off, and waits until the others have noticed.
func (f *fleet) stop(hosts ...int) {
	for _, host := range hosts {
		f.machines[host-1].off = true
	}
	f.wait((silentIntervals + 2) * testElection)
}

func (f *fleet) wait(d consensus.MonotonicTime) {
	end := f.now + d
	f.pass(func() bool { return f.now >= end })
}

// pass lets time pass until cond, at most a minute.
func (f *fleet) pass(cond func() bool) {
	f.t.Helper()
	const step = second / 100
	for range 60 * second / step {
		for _, m := range f.running() {
			f.dial(m)
		}
		for f.round() {
		}
		if cond() {
			return
		}
		f.now += step
	}
	f.t.Fatal("it has not happened in a minute")
}

// dial connects from to those of its contacts that listen at their addresses.
func (f *fleet) dial(from *machine) {
	if _, ok := from.node.Hello(); !ok {
		return
	}
	before := from.links
	from.links = map[consensus.NodeID]*connection{}
	for _, contact := range from.node.Contacts() {
		for _, to := range f.running() {
			if to.at.Peer != contact.Peer || to.id() != contact.Node {
				continue
			}
			if c := before[contact.Node]; c != nil && c.to == to {
				from.links[contact.Node] = c
				continue
			}
			from.links[contact.Node] = &connection{to: to}
			from.node.PeerConnected(contact.Node, Dialled{Address: contact.Peer, Fallback: to.fallback})
			from.sayHello(contact.Node)
		}
	}
}

func (m *machine) sayHello(to consensus.NodeID) {
	c := m.links[to]
	c.hello, _ = m.node.Hello()
	if err := c.to.node.HandleHello(&c.hello, Program{Rules: m.node.newestRules(), Stay: m.node.cfg.Upgrade.Stay}); err != nil {
		m.node.RejectedBy(to, err.Error())
		delete(m.links, to)
	}
}

// round lets each machine have a round, and reports whether anything came of it.
func (f *fleet) round() (busy bool) {
	for _, m := range f.running() {
		m.now = f.now
		m.flush()
		busy = busy || len(m.written) > 0 && !m.hung || len(m.out.Sends) > 0 || m.out.Hello || !m.up.Empty()
		if !m.hung {
			m.sync()
		}
		m.readChunks()
		for to := consensus.NodeID(1); to <= consensus.MaxMembers; to++ {
			if c := m.links[to]; c != nil && !c.to.off && m.out.Hello {
				m.sayHello(to)
			}
		}
		for _, s := range m.out.Sends {
			if c := m.links[s.To]; c != nil && !c.to.off && c.to.misses != s.Message.Type && c.to.node.AcceptsFrom(&c.hello) {
				c.to.node.Message(m.id(), &s.Message)
			}
		}
	}
	return busy
}

// expect waits for everything that happens by itself, and checks the list.
func (f *fleet) expect(voters, learners []consensus.NodeID) {
	f.t.Helper()
	f.wait(4 * stepTimeouts * testElection)
	members := f.leader().node.List().Members
	gotVoters := numbers(members, func(m consensus.Member) bool { return m.Voter })
	gotLearners := numbers(members, func(m consensus.Member) bool { return !m.Voter })
	if !slices.Equal(gotVoters, voters) || !slices.Equal(gotLearners, learners) {
		f.t.Fatalf("the voters are %v and the learners %v, want %v and %v", gotVoters, gotLearners, voters, learners)
	}
}

func ids(n ...consensus.NodeID) []consensus.NodeID { return n }
