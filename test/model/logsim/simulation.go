package logsim

import (
	"encoding/binary"
	"fmt"
	"slices"

	"ticketing/consensus"
)

// Simulation is several members, their disks and the network between them. It has
// no timers: the test decides what happens next.
type Simulation struct {
	cfg     consensus.Config
	Members []*Member // by ID-1
	Net     []Packet
	Now     float64 // true time, in nanoseconds
	Apart   Set     // in a walk: the members on one side of a partition
	Checker Checker
	noted   bool // a scenario prints what members do
	Stores  int  // made so far; 0: a simulation without store ids
	Refused []error

	slowRejections bool // they are packets, instead of reaching the other member at once
	isolated       bool // see Isolated
	Events         []Event
}

// Packet is a message on its way.
type Packet struct {
	From, To  consensus.NodeID
	M         consensus.Message
	Hello     *consensus.Hello // instead of a message
	Rejection string           // why From has rejected Hello, which is then that of To
	As        *consensus.Hello // in a simulation with stores: what the sender's connection began with
}

// Member is one core with its disk, its state machine and its clock.
type Member struct {
	Sim      *Simulation
	ID       consensus.NodeID // of the machine; see members.go
	Node     consensus.NodeID
	Address  string
	first    consensus.MemberList // what its store was created with
	dialled  Set
	request  request
	instant  request         // see answeredNow
	done     consensus.Slot  // the last that it has reported
	Core     *consensus.Core // nil while it is down
	Disk     Disk
	Out      consensus.Output
	reads    []consensus.ChunkRead // of this process, not answered yet
	Machine  Machine
	Store    consensus.StoreID
	join     bool                                    // the store was created to replace another
	Hello    *consensus.Hello                        // its last hello
	met      map[consensus.NodeID]consensus.LastSeen // the process of each member that it has answered
	parts    [][]byte                                // what is left of the snapshot that is being handed over
	did      []string                                // what a scenario prints
	rate     float64                                 // of its clock
	starts   uint64                                  // processes so far
	Restored int                                     // snapshots of others that it has installed
}

// Drift is how far the clocks of a simulation are off, each way, at most.
const Drift = 0.05

// Never is an election time-out that no simulation reaches.
const Never = consensus.MonotonicTime(1) << 50

// NewSimulation starts a member without a store ID for each clock rate.
func NewSimulation(cfg consensus.Config, rates []float64) *Simulation {
	sim := newEmpty(cfg, len(rates))
	for i, rate := range rates {
		id := consensus.NodeID(i + 1)
		m := &Member{Sim: sim, ID: id, Node: id, Address: defaultAddress(id), first: consensus.Founders(len(rates)), rate: rate}
		sim.Members = append(sim.Members, m)
	}
	for _, m := range sim.Members {
		m.Start()
	}
	return sim
}

func newEmpty(cfg consensus.Config, founders int) *Simulation {
	if cfg.ElectionTimeout == 0 {
		cfg.ElectionTimeout, cfg.Heartbeat = Never, Never
	}
	sim := &Simulation{cfg: cfg, Now: 1000}
	sim.Checker.Init(founders)
	return sim
}

// NewCluster is NewSimulation with stores: fresh ones, which have not met.
func NewCluster(cfg consensus.Config, rates []float64) *Simulation {
	sim := NewSimulation(cfg, rates)
	sim.Checker.byDelivery = true
	for _, m := range sim.Members {
		m.NewStore(false)
		m.Start()
	}
	return sim
}

func (m *Member) Clock() consensus.MonotonicTime { return consensus.MonotonicTime(m.Sim.Now * m.rate) }

// Start begins a process on what the disk holds.
func (m *Member) Start() {
	rec := m.Disk.Crash()
	m.starts++
	m.Sim.report(started{m.ID, m.Store, rec.Promised})
	cfg := m.Sim.cfg
	cfg.Node, cfg.List = m.Node, m.first
	m.request, m.instant, m.done = request{}, request{}, 0
	payload := fmt.Appendf(nil, "start of %d", m.ID)
	cfg.Start = func(consensus.Slot) []byte { return payload }
	m.Machine, m.parts, m.reads, m.Hello, m.met = Machine{}, nil, nil, nil, map[consensus.NodeID]consensus.LastSeen{}
	if m.Store != (consensus.StoreID{}) {
		cfg.Store, cfg.Join, cfg.Seed = m.Store, m.join, cfg.Seed+m.starts<<8+uint64(m.ID)
	}
	if rec.Snapshot != nil {
		m.Machine.restore(rec.Snapshot, m.chunks(rec.Snapshot))
	}
	m.Core = consensus.New(cfg, rec, m.Clock())
	m.dialled = m.reaches()
	m.Settle()
}

func (m *Member) chunks(meta *consensus.SnapshotMeta) []byte {
	var all []byte
	for i := range meta.Chunks {
		all = append(all, m.Disk.State.Chunks[consensus.ChunkRead{Gen: meta.Gen, Index: i}]...)
	}
	return all
}

func (m *Member) Crash(synced int) {
	m.Sync(synced, false)
	m.Core = nil
}

// Sync makes the next n writes durable; notify says whether the core learns of it.
func (m *Member) Sync(n int, notify bool) {
	for range n {
		for _, e := range m.Disk.Waiting[0].Entries {
			m.Sim.report(accepted{m.ID, e})
		}
		m.reportSaved(&m.Disk.Waiting[0])
		m.Disk.Sync(1)
	}
	if notify && n > 0 {
		m.Core.Persisted(m.Disk.durable())
		m.Settle()
	}
}

// Deliver hands a message over; what its receiver is down for is lost.
func (sim *Simulation) Deliver(p Packet) {
	to := sim.Members[p.To-1]
	if to.Core == nil {
		return
	}
	switch {
	case p.Rejection != "":
		to.handleRejection(&p)
	case p.Hello != nil:
		to.handleHello(sim.Members[p.From-1], p.Hello)
	case p.As == nil || to.Core.AcceptsFrom(p.As):
		to.noteAnswer(&p)
		to.Core.Step(sim.Members[p.From-1].Node, &p.M)
	}
	to.Settle()
}

// handleHello acts as a driver does: it answers an unknown process with its own
// hello, as at the start of a connection.
func (m *Member) handleHello(from *Member, h *consensus.Hello) {
	peer := consensus.LastSeen{Incarnation: h.Self.Incarnation, Process: h.Self.Process}
	if m.met[from.ID] != peer && m.dialled.Has(from.ID) {
		m.met[from.ID] = peer
		m.SendHello(from.ID)
	}
	if err := m.Core.HandleHello(h); err != nil {
		m.Sim.Refused = append(m.Sim.Refused, err)
		rejection := Packet{From: m.ID, To: from.ID, Hello: h, Rejection: err.Error()}
		if m.Sim.slowRejections {
			m.Sim.Net = append(m.Sim.Net, rejection)
		} else if from.Core != nil && from.handleRejection(&rejection) {
			from.Settle()
		}
	}
}

// handleRejection reports whether the rejected hello was of this process.
func (m *Member) handleRejection(p *Packet) bool {
	own := m.Core.Membership().Process == p.Hello.Self.Process
	if own {
		m.Core.RejectedBy(m.Sim.Members[p.From-1].Node, p.Rejection)
	}
	return own
}

// SendHello sends this member's hello, if it has one.
func (m *Member) SendHello(to consensus.NodeID) {
	if h, ok := m.Core.Hello(); ok {
		m.Hello = &h
		m.Sim.Net = append(m.Sim.Net, Packet{From: m.ID, To: to, Hello: &h})
	}
}

// NewStore gives a member an empty disk with a store of its own.
func (m *Member) NewStore(join bool) {
	m.Sim.Stores++
	m.Store, m.join = consensus.StoreID{byte(m.Sim.Stores)}, join
	m.SwapDisk(Stored{})
}

// SwapDisk gives a member another disk, regardless of its earlier promises.
func (m *Member) SwapDisk(state Stored) {
	m.Core = nil
	m.Disk = Disk{State: state}
	if m.Created() {
		m.Sim.Checker.promised[m.ID-1] = consensus.Ballot{}
	}
}

// Settle ends a round and starts the work that the core has requested.
func (m *Member) Settle() {
	m.Core.Tick(m.Clock())
	m.Finish()
}

// Finish is the part of a round after its Tick.
func (m *Member) Finish() {
	m.Core.Take(&m.Out)
	if m.Sim.noted {
		m.noteOutput()
	}
	promised, leads := m.Core.State().Ballot, m.Core.Probe().Leads()
	if leads {
		m.Sim.report(led{process{m.ID, m.starts}, m.Node, promised})
	}
	for _, w := range m.Out.Writes {
		for _, e := range w.Entries {
			m.Sim.report(written{m.Node, e, m.Sim.Now})
			if l, ok := e.List(); ok && leads && e.Origin == promised {
				m.Sim.report(changeBegun{m.ID, l.Pack(), m.request})
			}
		}
	}
	m.checkRound()
	m.Disk.Add(m.Out.Writes)
	for _, r := range m.Out.Restores {
		if r.Index == 0 {
			m.parts = nil
			m.Machine.arriving = nil
		}
		m.Machine.arriving = append(m.Machine.arriving, r.Data...)
		if r.Index+1 == r.Meta.Chunks {
			m.Machine.restore(&r.Meta, m.Machine.arriving)
			m.Restored++
		}
	}
	for i := range m.Out.Chosen {
		m.Sim.report(delivered{m.ID, m.Out.Chosen[i], promised, leads})
		m.Machine.apply(&m.Out.Chosen[i])
	}
	if m.Machine.Slot != 0 {
		m.Sim.report(reached{m.ID, m.Machine.Slot, m.Machine.Hash, m.Core.Probe().Applied()})
	}
	m.reportProgress()
	if m.Out.Hello {
		m.greet(0)
	} else if m.Out.Members {
		m.greet(m.dialled)
	}
	for _, found := range m.Out.Copies {
		m.Sim.Refused = append(m.Sim.Refused, found)
	}
	for _, s := range m.Out.Sends {
		m.reportSend(&s.Message)
		if to := m.dials(s.To); to != 0 {
			m.Sim.Net = append(m.Sim.Net, Packet{From: m.ID, To: to, M: s.Message, As: m.Hello})
		}
	}
	m.reads = append(m.reads, m.Out.Reads...)
	if m.Out.WantSnapshot {
		m.parts = m.Machine.snapshot()
	}
}

// Propose makes an entry of the next number.
func (m *Member) Propose() {
	m.Core.Tick(m.Clock())
	if m.Core.Ready() {
		m.Core.Propose(m.Sim.Checker.command())
	}
	m.Finish()
}

// HasChunk reports whether Chunk would hand one over.
func (m *Member) HasChunk() bool { return len(m.parts) > 0 && m.Core.SnapshotReady() }

// HasRead reports whether a read of a chunk waits for the disk.
func (m *Member) HasRead() bool { return len(m.reads) > 0 }

// Chunk hands over the next chunk of the snapshot that is asked for.
func (m *Member) Chunk() {
	m.Core.Tick(m.Clock())
	if m.HasChunk() {
		m.Core.SnapshotChunk(m.parts[0], len(m.parts) == 1)
		m.parts = m.parts[1:]
	}
	m.Finish()
}

// read answers the oldest read of a chunk, from what is durable.
func (m *Member) read() {
	r := m.reads[0]
	m.reads = m.reads[1:]
	m.Core.ChunkRead(r, m.Disk.State.Chunks[r])
	m.Settle()
}

// Machine is a state machine whose whole state is a hash over its history.
type Machine struct {
	Slot     consensus.Slot
	Hash     uint64
	now      consensus.LogTime
	arriving []byte
}

func (s *Machine) apply(ch *consensus.Chosen) {
	if ch.Slot != s.Slot+1 || ch.Now < s.now {
		panic(fmt.Sprintf("slot %d at %d delivered after slot %d at %d", ch.Slot, ch.Now, s.Slot, s.now))
	}
	s.Slot, s.now = ch.Slot, ch.Now
	if ch.Effective {
		s.mix(uint64(ch.Now))
		for _, b := range ch.Payload {
			s.mix(uint64(b))
		}
	}
}

func (s *Machine) mix(v uint64) { s.Hash = (s.Hash ^ v) * 0x100000001b3 }

// snapshot encodes the state, in one chunk, two or three.
func (s *Machine) snapshot() [][]byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(s.Slot))
	b = binary.BigEndian.AppendUint64(b, s.Hash)
	b = binary.BigEndian.AppendUint64(b, uint64(s.now))
	return slices.Collect(slices.Chunk(b, 8*(1+int(s.Slot)%3)))
}

func (s *Machine) restore(meta *consensus.SnapshotMeta, b []byte) {
	*s = Machine{
		Slot: consensus.Slot(binary.BigEndian.Uint64(b)),
		Hash: binary.BigEndian.Uint64(b[8:]),
		now:  consensus.LogTime(binary.BigEndian.Uint64(b[16:])),
	}
	if s.Slot != meta.Slot || s.now != meta.Now || len(b) != 24 {
		panic(fmt.Sprintf("snapshot %+v restores to slot %d at %d", meta, s.Slot, s.now))
	}
}

// SyncAll, ReadAll and ChunkAll do all that their disk or their state machine
// can do at this moment, and report whether that was anything.
func (m *Member) SyncAll() bool {
	n := len(m.Disk.Waiting)
	m.Sync(n, true)
	return n > 0
}

func (m *Member) ReadAll() bool {
	n := len(m.reads)
	for range n {
		m.read()
	}
	return n > 0
}

func (m *Member) ChunkAll() bool {
	moved := false
	for m.HasChunk() {
		m.Chunk()
		moved = true
	}
	return moved
}

// Heartbeat sends a leader's heartbeats, with the clock as it is now.
func (m *Member) Heartbeat() {
	m.Core.Tick(m.Clock())
	if m.Core.Probe().Leads() {
		m.Core.Probe().SendHeartbeats()
	}
	m.Finish()
}

func (m *Member) Elect() {
	if m.Core.Probe().Votes() {
		m.Core.Probe().Campaign()
		m.Settle()
	}
}

// Quiesce delivers messages and syncs disks until nothing moves.
func (sim *Simulation) Quiesce() { sim.QuiesceBut(func(Packet) bool { return false }) }

// QuiesceWithout is Quiesce with one member cut off.
func (sim *Simulation) QuiesceWithout(id consensus.NodeID) {
	sim.QuiesceBut(func(p Packet) bool { return p.From == id || p.To == id })
}

// QuiesceBut is Quiesce with some messages lost.
func (sim *Simulation) QuiesceBut(lost func(Packet) bool) {
	for range 10_000 {
		sim.Now += 10 // what comes later is later, if only a little
		moved := false
		for _, m := range sim.Members {
			if m.Core == nil {
				continue
			}
			for _, act := range []func() bool{m.SyncAll, m.ReadAll, m.ChunkAll} {
				moved = act() || moved
			}
		}
		net := sim.Net
		sim.Net = nil
		for _, p := range net {
			if !lost(p) {
				sim.Deliver(p)
			}
			moved = true
		}
		if !moved {
			return
		}
	}
	panic("messages without end: " + sim.Summary())
}

func (sim *Simulation) Summary() string {
	var s string
	for _, m := range sim.Members {
		if m.Core == nil {
			s += fmt.Sprintf("\nmember %d is down", m.ID)
			continue
		}
		s += fmt.Sprintf("\nmember %d: %v", m.ID, m.Core.Probe())
	}
	return s
}
