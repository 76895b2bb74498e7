package bootstrap

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/node/edge"
	"ticketing/proto/peer"
	"ticketing/storage/storagetest"
)

// This file simulates machines that run "serve --members": the real Plan while they have no store, and
// the real node afterwards. Each question, dial, message and sync is a step of its own, so a fault can
// come between any two. faults_test.go and history_test.go have the faults and the checks.

const (
	second = consensus.MonotonicTime(time.Second)
	tick   = second / 50
)

type world struct {
	rng    *rand.Rand
	now    consensus.MonotonicTime
	hosts  []*host
	cut    map[[2]*host]bool
	pace   float64 // the probability that a step which is due happens in this tick
	stores []*store
	trace  []string
	err    error // the first violation

	client      client
	clockBehind time.Duration // the wall clock of all machines
}

type host struct {
	Machine
	list  Machines // its --members, which a start reads
	store *store

	grantAfter    time.Duration
	hasTokenFloor bool
	hasOldDisk    bool // store has come back

	// At most one of these is set.
	applicant *applicant
	member    *member
}

type store struct {
	*memberlist.List
	host     *host
	disk     *storagetest.Model
	record   consensus.MembershipRecord // as it is on disk
	formedAt consensus.MonotonicTime    // since when it knows the other stores; 0: not yet

	adopted      peer.Safeguards // from other founders
	tokenCounter uint64
	leftBehind   bool // it has been out of its machine, so its cluster may have gone on without it
}

type applicant struct {
	plan     Plan
	dials    map[peer.Dialler]consensus.MonotonicTime
	began    consensus.MonotonicTime // this attempt
	reports  []Report
	decision *Decision
	asking   string // where the join goes next
	reason   string
}

type member struct {
	*node.Node
	frontend
	out      node.Output
	unsynced []consensus.Write
	links    [consensus.MaxMembers + 1]*link // by the number that was dialled
}

type link struct {
	host  *host
	to    *member
	hello *consensus.Hello // the last that has arrived
	queue []any            // hellos and messages
}

func newWorld(seed uint64) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 0)), now: second, cut: map[[2]*host]bool{}}
	all, _ := ParseMachines(pick(w, []string{"a,b,c", "a,b,c,d,e"}))
	for _, m := range all {
		w.hosts = append(w.hosts, &host{Machine: m, list: all})
	}
	return w
}

func (w *world) note(format string, args ...any) {
	w.trace = append(w.trace, fmt.Sprint(time.Duration(w.now), " ")+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
	}
}

func (w *world) happens() bool { return w.rng.Float64() < w.pace }

func (w *world) newID() (id consensus.StoreID) {
	binary.BigEndian.PutUint64(id[:], w.rng.Uint64())
	return id
}

func (w *world) at(address string) *host {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.IsAt(address) })]
}

func (w *world) reaches(from, to *host) bool { return !w.cut[[2]*host{from, to}] }

func (h *host) crash() { h.applicant, h.member = nil, nil }

func (h *host) wipe() {
	h.crash()
	if h.store != nil {
		h.store.leftBehind = true
	}
	h.store, h.hasOldDisk = nil, false
}

// start leaves a running process alone.
func (w *world) start(h *host) {
	s := h.store
	if h.applicant != nil || h.member != nil {
		return
	}
	if s == nil {
		h.applicant = &applicant{plan: Plan{Cluster: "prod", Machines: h.list, Own: h.Machine, Store: w.newID()}, began: w.now}
		h.applicant.dials = map[peer.Dialler]consensus.MonotonicTime{}
		return
	}
	recovered, chunks := s.read()
	n, err := node.New(node.Config{
		Consensus: consensus.Config{Node: s.Self, List: s.First(), Store: s.Store, Heartbeat: second / 10, ElectionTimeout: second / 2, Seed: w.rng.Uint64()},
		Settings:  w.settings(h),

		MaxInflight: 1, PingInterval: second / 2,
	}, recovered, chunks, w.now)
	if err != nil {
		panic(err)
	}
	h.member = &member{Node: n, frontend: frontend{edge: edge.New(n.AddEdge())}}
}

func (s *store) read() (r consensus.Recovered, chunks [][]byte) {
	d := s.disk
	d.Reopen()
	r = consensus.Recovered{Promised: d.Promised, Commit: d.Commit, Membership: d.Membership, Snapshot: d.Snapshot}
	for slot := d.Base() + 1; slot <= d.Last(); slot++ {
		r.Entries = append(r.Entries, d.Log[slot])
	}
	for _, snapshot := range d.Chunks { // Reopen has left at most one
		for i := range uint32(len(snapshot)) {
			chunks = append(chunks, snapshot[i])
		}
	}
	return r, chunks
}

func (w *world) create(h *host, identity *memberlist.List) {
	h.crash()
	h.store = &store{List: identity, host: h, disk: storagetest.NewModel()}
	w.stores = append(w.stores, h.store)
	w.start(h)
}

func (w *world) step() {
	w.now += tick
	for _, i := range w.rng.Perm(len(w.hosts)) {
		if h := w.hosts[i]; h.member != nil {
			w.serve(h)
		} else if h.applicant != nil && w.happens() {
			w.apply(h)
		}
	}
}

// apply takes one step of what server.Apply does.
func (w *world) apply(h *host) {
	a := h.applicant
	switch others := a.plan.Others(); {
	case len(a.reports) < len(others):
		a.reports = append(a.reports, w.ask(h, w.at(others[len(a.reports)].Peer)))
	case a.decision == nil:
		maps.DeleteFunc(a.dials, func(_ peer.Dialler, at consensus.MonotonicTime) bool { return w.now > at+second })
		a.decision = new(a.plan.Decide(a.reports, slices.Collect(maps.Keys(a.dials))))
	case a.decision.Found != nil:
		w.note("%s founds with %s", h.Name, a.plan.Machines)
		w.checkFounder(a)
		a.decision.Found.Store = w.newID()
		w.create(h, a.decision.Found)
	case a.decision.Join != nil:
		w.join(h)
	default:
		w.retry(a, a.decision.Wait)
	}
}

func (w *world) retry(a *applicant, reason string) {
	*a = applicant{plan: a.plan, dials: a.dials, began: w.now, reason: reason}
}

func (w *world) ask(from, h *host) Report {
	switch {
	case w.reaches(from, h) && h.applicant != nil:
		return Report{Machine: h.Machine, Cluster: "prod", Hash: h.applicant.plan.Hash()}
	case w.reaches(from, h) && h.member != nil:
		return Report{Machine: h.Machine, Cluster: "prod", Hash: h.store.Hash(), List: h.member.List(), Store: h.store.Store, Forming: h.member.Forming()}
	}
	return Report{Machine: h.Machine, Err: errors.New("silent")}
}

// joinTimedOut stands for the message of server.Apply, which names RepairMajority as a last resort.
const joinTimedOut = "the join has timed out"

func (w *world) join(h *host) {
	a, r := h.applicant, h.applicant.decision.Join
	if a.asking == "" {
		a.asking = pick(w, a.decision.Via)
	}
	via := w.at(a.asking)
	if via.member == nil || !w.reaches(h, via) || w.now > a.began+5*second {
		w.retry(a, joinTimedOut)
		return
	}
	progress, err := via.member.RequestMembers(node.MemberRequest{
		Join: &node.JoinRequest{Store: r.Store, Addresses: r.Addresses, Replaces: r.Replaces, InPlace: r.InPlace},
	})
	switch {
	case errors.Is(err, node.ErrNotLeader):
		if leader := via.member.links[via.member.out.Leader]; leader != nil {
			a.asking = leader.host.Peer
		}
	case err != nil:
		w.retry(a, err.Error())
	case progress.Done:
		w.note("%s joins at %s as node %d", h.Name, via.Name, progress.Node)
		identity, err := memberlist.FromList("prod", via.store.Hash(), progress.Node, via.member.List())
		if err != nil {
			panic(err)
		}
		w.create(h, identity)
	}
}

// serve does for a member what package loop does.
func (w *world) serve(h *host) {
	m := h.member
	if m.Retired() != consensus.NotRetired {
		h.crash()
		return
	}
	w.sendAcquire(m)
	m.EndRound(w.now, &m.out)
	w.receiveAnswers(h)
	h.store.tokenCounter = max(h.store.tokenCounter, lock.TokenMax-m.TokensLeft())
	m.unsynced = append(m.unsynced, m.out.Writes...)
	for _, r := range m.out.Reads {
		m.ChunkRead(r, h.store.disk.Chunks[r.Gen][r.Index])
	}
	w.dial(h)
	for _, l := range m.links {
		if l != nil && m.out.Hello {
			m.sendHello(l)
		}
	}
	for _, s := range m.out.Sends {
		if l := m.links[s.To]; l != nil {
			l.queue = append(l.queue, &s.Message)
		}
	}
	for to := range m.links {
		w.deliver(h, consensus.NodeID(to))
	}
	if len(m.unsynced) > 0 && w.happens() {
		h.store.disk.Write(m.unsynced)
		m.Persisted(m.unsynced[len(m.unsynced)-1].Seq)
		m.unsynced = nil
		w.checkRecord(h.store)
	}
}

func (m *member) sendHello(l *link) {
	hello, _ := m.Hello()
	l.queue = append(l.queue, &hello)
}

func (w *world) dial(from *host) {
	m, own := from.member, from.store
	before := m.links
	clear(m.links[:])
	if _, ok := m.Hello(); !ok {
		return
	}
	for _, contact := range m.Contacts() {
		switch h, l := w.at(contact.Peer), before[contact.Node]; {
		case !w.reaches(from, h) || slices.Contains(m.out.Redials, contact.Node):
		case l != nil && l.to == h.member:
			m.links[contact.Node] = l
		case w.rng.IntN(5) > 0: // the pause between two dials
		case h.applicant != nil:
			h.applicant.dials[peer.Dialler{Node: own.Self, Store: own.Store, To: contact.Node}] = w.now
		case h.member != nil && h.store.Self == contact.Node && h.store.Hash() == own.Hash():
			if m.Forming() {
				own.adopted = own.adopted.Max(w.flags(h))
				m.RaiseSafeguards(lock.Time(own.adopted.WaitingPeriod), own.adopted.TokenFloor)
			}
			m.links[contact.Node] = &link{host: h, to: h.member}
			m.PeerConnected(contact.Node, node.Dialled{Address: contact.Peer})
			m.sendHello(m.links[contact.Node])
		}
	}
}

func (w *world) deliver(from *host, to consensus.NodeID) {
	for l := from.member.links[to]; l != nil && len(l.queue) > 0 && w.happens(); l.queue = l.queue[1:] {
		switch item := l.queue[0].(type) {
		case *consensus.Hello:
			l.hello = item
			if err := l.to.HandleHello(item, node.Program{Rules: lock.Version}); err != nil {
				from.member.RejectedBy(to, err.Error())
				from.member.links[to] = nil
				return
			}
		case *consensus.Message:
			if l.to.AcceptsFrom(l.hello) {
				l.to.Message(from.store.Self, item)
			}
		}
	}
}

func pick[T any](w *world, from []T) T { return from[w.rng.IntN(len(from))] }
