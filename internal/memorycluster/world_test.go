package memorycluster

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"ticketing/consensus"
	"ticketing/internal/bootstrap"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/node/edge"
	"ticketing/storage/memstore"
)

// The simulator runs machines with the real Process and the real replica. This file does for them what package server
// does. network_test.go connects them, clients_test.go judges what users see, and runs_test.go has the faults.

const (
	tick            = 20 * time.Millisecond
	electionTimeout = 500 * time.Millisecond
	// drift is how far the rate of a monotonic clock may be from true time.
	drift = 0.001
)

type world struct {
	rng      *rand.Rand
	now      time.Duration // true time
	hosts    []*host       // all machines, also those that are on no list
	listed   []*host       // those that the operator wants to be the cluster
	maxLease time.Duration // the longest that any machine has had
	// staysOnRules4 says that a listed machine never gets a program with newer rules.
	staysOnRules4 bool
	network
	users

	trace []string
	err   error // the first violation
}

type host struct {
	bootstrap.Machine
	// These are read by the next process.
	members    bootstrap.Machines
	maxLease   time.Duration
	grantAfter time.Duration
	// newProgramAt is until when it starts a program that knows only rules 4.
	newProgramAt time.Duration

	rate        float64       // of its monotonic clock
	wallError   time.Duration // of its wall clock
	pausedUntil time.Duration
	// restarts says that a supervisor starts the next process, at startAt.
	restarts bool
	startAt  time.Duration
	process  *process // nil: none runs
}

type process struct {
	*Process
	host        *host
	newestRules uint32 // of its program
	// tickAt is when the Process is due a Tick. An event makes that now.
	tickAt time.Duration
	// The peer port is closed for a moment between an applicant and a member, and back.
	portOpensAt time.Duration
	entering    *Membership
	replica     *replica
	// endsAt is when the replica's drain is over, and exits says that the process then ends too.
	endsAt time.Duration
	exits  bool
}

type replica struct {
	*node.Node
	process *process
	store   memstore.Store
	out     node.Output
	edge    *edge.Edge
	hasWork bool                            // something has happened since the last round
	routes  [consensus.MaxMembers + 1]route // by number
}

func newWorld(seed uint64, machines int) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 0)), now: time.Second}
	w.cut = map[[2]*host]bool{}
	all, _ := bootstrap.ParseMachines("a,b,c,d,e,f")
	for _, m := range all {
		w.hosts = append(w.hosts, &host{Machine: m, rate: 1 + pick(w, []float64{-drift, 0, drift})})
	}
	w.list(w.hosts[:machines])
	return w
}

// list changes --members for the next processes of these machines.
func (w *world) list(hosts []*host) {
	w.listed = hosts
	var members bootstrap.Machines
	for _, h := range hosts {
		members = append(members, h.Machine)
	}
	for _, h := range hosts {
		h.members = members
	}
}

// setMaxLease changes --max-lease for the next processes.
func (w *world) setMaxLease(d time.Duration) {
	w.note("--max-lease is %v", d)
	w.maxLease = max(w.maxLease, d)
	for _, h := range w.hosts {
		h.maxLease = d
	}
}

func (w *world) note(format string, args ...any) {
	if w.err == nil {
		w.trace = append(w.trace, fmt.Sprint(w.now, " ")+fmt.Sprintf(format, args...))
	}
}

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("at %v: %w", w.now, fmt.Errorf(format, args...))
	}
}

func pick[T any](w *world, from []T) T { return from[w.rng.IntN(len(from))] }

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.rng.Int64N(int64(d) + 1)) }

func (w *world) clock(h *host) instant { return instant(float64(w.now) * h.rate) }

func (w *world) runs(h *host) bool { return h.process != nil && w.now >= h.pausedUntil }

// start leaves a running process alone.
func (w *world) start(h *host) {
	if h.process != nil {
		return
	}
	w.note("start %s", h.Name)
	const epoch = 1000 * time.Hour
	h.pausedUntil = 0
	h.process = &process{host: h, newestRules: w.newestRules(h), Process: New(Config{
		Plan:     bootstrap.Plan{Cluster: "prod", Machines: h.members, Own: h.Machine},
		MaxLease: h.maxLease, GrantAfter: h.grantAfter, ElectionTimeout: electionTimeout,
		NewID: func() (id [16]byte) {
			binary.BigEndian.PutUint64(id[:], w.rng.Uint64())
			return id
		},
		ClockSeed:          func() uint64 { return 8 * uint64((epoch + w.now + h.wallError).Microseconds()) },
		SeedPerMicrosecond: 8,
	}, w.clock(h))}
}

func (w *world) kill(h *host) {
	if h.process != nil {
		w.note("%s ends", h.Name)
		w.endReplica(h.process)
		h.process, h.startAt = nil, w.now+w.upTo(time.Second)
	}
}

func (w *world) terminate(h *host) {
	if h.process != nil {
		w.note("%s is told to stop", h.Name)
		h.process.BeginStop(w.clock(h))
		h.process.tickAt = 0
	}
}

func (w *world) step() {
	w.now += tick
	w.carry()
	w.sendRequests()
	first := w.rng.IntN(len(w.hosts))
	for i := range w.hosts {
		if h := w.hosts[(first+i)%len(w.hosts)]; w.runs(h) {
			w.drive(h.process)
		} else if h.restarts && w.now >= h.startAt {
			w.start(h)
		}
	}
}

// await reports whether done has become true within limit.
func (w *world) await(limit time.Duration, done func() bool) bool {
	for end := w.now + limit; w.err == nil && w.now < end; w.step() {
		if done() {
			return true
		}
	}
	return false
}

func (w *world) pass(d time.Duration) { w.await(d, func() bool { return false }) }

func (p *process) node() *node.Node {
	if p.replica == nil {
		return nil
	}
	return p.replica.Node
}

func (w *world) drive(p *process) {
	h := p.host
	if p.entering != nil && w.now >= p.portOpensAt {
		w.startReplica(p)
	}
	if r := p.replica; r != nil {
		if r.hasWork || w.now >= p.tickAt || r.out.Wake <= w.clock(h) {
			w.round(r)
		}
		w.dial(r)
	}
	switch {
	case p.entering != nil, p.endsAt != 0 && w.now < p.endsAt:
	case p.endsAt != 0 && p.exits:
		w.kill(h)
	case p.endsAt != 0:
		w.endReplica(p)
		p.endsAt, p.portOpensAt = 0, w.now+w.upTo(100*time.Millisecond)
		p.Left(w.clock(h))
	case w.now >= p.tickAt:
		p.tickAt = w.now + TickInterval
		w.follow(p, p.Tick(w.clock(h), p.node()))
	}
}

func (w *world) follow(p *process, step Step) {
	for _, q := range step.Ask {
		w.ask(p, q)
	}
	switch m := step.Enter; {
	case m != nil:
		w.note("%s enters the cluster %x at slot %d", p.host.Name, m.List.Cluster[:2], m.List.Slot)
		p.entering, p.portOpensAt = m, w.now+w.upTo(100*time.Millisecond)
	case step.Leave != "" || step.Stop:
		w.note("%s drains: %q", p.host.Name, step.Leave)
		if step.Leave != "" {
			w.judgeLeaving(p)
		}
		p.endsAt, p.exits = w.now+w.upTo(time.Second), step.Stop
		if step.Leave != "" && w.rng.IntN(4) == 0 {
			p.endsAt += w.upTo(2500 * time.Millisecond) // as long as a drain may take
		}
		if p.replica != nil {
			p.replica.Drain()
		}
	}
}

// judgeLeaving fails if p gives up a cluster that has had a leader, and in which every machine still has its vote.
// Whatever keeps that cluster from electing would hinder a new one too, and users would pay a waiting period for nothing.
func (w *world) judgeLeaving(p *process) {
	if p.member.ledAt == 0 {
		return
	}
	votes := 0
	for _, h := range w.hosts {
		if w.hasVote(h) && h.process.member.list.Cluster == p.member.list.Cluster {
			votes++
		}
	}
	if votes == len(p.cfg.Plan.Machines) {
		w.fail("%s gives up a cluster that has lost no process", p.host.Name)
	}
}

func (w *world) startReplica(p *process) {
	cfg := node.Config{
		Consensus: consensus.Config{
			Heartbeat: instant(electionTimeout / 5), ElectionTimeout: instant(electionTimeout), Seed: w.rng.Uint64(),
			// These are small, so that a member that comes in often needs a snapshot.
			SnapshotBytes: 4 << 10, Limits: consensus.Limits{KeptBytes: 1 << 10},
		},
		Settings: lock.Settings{Version: p.newestRules, MaxKeys: 1000, MaxWaiters: 10, MaxWaitersPerKey: 10},
		Upgrade:  node.UpgradeConfig{From: lock.BaseVersion},

		MaxInflight: 2, PingInterval: instant(electionTimeout),
	}
	p.entering.Configure(&cfg)
	n, err := node.New(cfg, consensus.Recovered{}, nil, w.clock(p.host))
	if err != nil {
		panic(err)
	}
	p.entering, p.replica = nil, &replica{Node: n, process: p, edge: edge.New(n.AddEdge())}
	p.replica.edge.MaxLeaseMillis = uint32(p.cfg.MaxLease.Milliseconds())
}

func (w *world) endReplica(p *process) {
	if r := p.replica; r != nil {
		for i := range r.routes {
			w.hangUp(&r.routes[i])
		}
		p.replica = nil
	}
}

func (r *replica) isRunning() bool { return r.process.replica == r }

// round writes within the round, as package loop does.
func (w *world) round(r *replica) {
	r.hasWork = false
	w.submitRequests(r)
	for wrote := true; wrote; {
		leader := r.out.Leader
		r.EndRound(w.clock(r.process.host), &r.out)
		if r.out.Err != nil {
			panic(r.out.Err)
		}
		if self := r.process.Process.node(); r.out.Leader == self && leader != self {
			w.note("%s leads", r.process.host.Name)
		}
		w.send(r)
		for _, read := range r.out.Reads {
			data, _ := r.store.ReadChunk(read.Gen, read.Index) // nil says that it was dropped
			r.ChunkRead(read, data)
		}
		if wrote = len(r.out.Writes) > 0; wrote {
			_ = r.store.Write(r.out.Writes)
			r.Persisted(r.out.Writes[len(r.out.Writes)-1].Seq)
		}
	}
	if w.staysOnRules4 && r.edge.Jobs() {
		w.fail("%s has activated rules that a member does not know", r.process.host.Name)
	}
	w.receiveReplies(r)
}

func (w *world) where(is func(*host) bool) []*host {
	return slices.DeleteFunc(slices.Clone(w.listed), func(h *host) bool { return !is(h) })
}

// hasVote is what /readyz says, but for the leader.
func (w *world) hasVote(h *host) bool {
	p := h.process
	return p != nil && p.replica != nil && p.endsAt == 0 && p.Status(w.clock(h)).Votes
}

func (w *world) isReady(h *host) bool { return w.hasVote(h) && h.process.replica.out.Leader != 0 }

func (w *world) isWhole() bool {
	return !slices.ContainsFunc(w.listed, func(h *host) bool { return !w.isReady(h) })
}

func (w *world) serves(h *host) bool {
	return w.runs(h) && h.process.replica != nil && h.process.replica.Serving()
}
