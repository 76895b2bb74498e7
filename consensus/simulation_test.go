package consensus

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// simulation is several members, their disks and the network between them. It has
// no timers: the test decides what happens next.
type simulation struct {
	cfg     Config
	members []*member // by NodeID-1
	net     []packet
	now     float64 // true time, in nanoseconds
	apart   votes   // in a walk: the members on one side of a partition
	checker checker
	noted   bool // a scenario prints what members do
	stores  int  // made so far; 0: a simulation without store ids
	refused []error

	processes uint64 // started so far
}

// packet is a message on its way.
type packet struct {
	from, to NodeID
	m        Message
	hello    *Hello // instead of a message
	as       *Hello // in a simulation with stores: what the sender's connection began with
}

// member is one core with its disk, its state machine and its clock.
type member struct {
	sim      *simulation
	id       NodeID
	core     *Core // nil while it is down
	disk     disk
	out      Output
	reads    []ChunkRead // of this process, not answered yet
	sm       machine
	store    StoreID
	join     bool                 // the store was created to replace another
	hello    *Hello               // its last hello
	met      [maxMembers]LastSeen // the process of each member that it has answered
	parts    [][]byte             // what is left of the snapshot that is being handed over
	did      []string             // what a scenario prints
	rate     float64              // of its clock
	restored int                  // snapshots of others that it has installed
}

// never is an election time-out that no simulation reaches.
const never = MonotonicTime(1) << 50

func newSimulation(cfg Config, rates []float64) *simulation {
	cfg.List = Founders(len(rates))
	if cfg.ElectionTimeout == 0 {
		cfg.ElectionTimeout, cfg.Heartbeat = never, never
	}
	sim := &simulation{cfg: cfg, now: 1000}
	sim.checker.init(len(rates))
	for i, rate := range rates {
		m := &member{sim: sim, id: NodeID(i + 1), rate: rate}
		sim.members = append(sim.members, m)
		m.start()
	}
	return sim
}

// newCluster is newSimulation with stores: fresh ones, which have not met.
func newCluster(cfg Config, rates []float64) *simulation {
	sim := newSimulation(cfg, rates)
	sim.checker.byDelivery = true
	for _, m := range sim.members {
		m.newStore(false)
		m.start()
	}
	return sim
}

func (m *member) clock() MonotonicTime { return MonotonicTime(m.sim.now * m.rate) }

// start begins a process on what the disk holds.
func (m *member) start() {
	rec := m.disk.crash()
	m.sim.checker.started(m, &rec)
	cfg := m.sim.cfg
	cfg.Node = m.id
	cfg.Start = func(Slot) []byte { return fmt.Appendf(nil, "start of %d", m.id) }
	m.sm, m.parts, m.reads, m.hello, m.met = machine{}, nil, nil, nil, [maxMembers]LastSeen{}
	if m.store != (StoreID{}) {
		m.sim.processes++
		cfg.Store, cfg.Join, cfg.Seed = m.store, m.join, cfg.Seed+m.sim.processes
	}
	if rec.Snapshot != nil {
		m.sm.restore(rec.Snapshot, m.chunks(rec.Snapshot))
	}
	m.core = New(cfg, rec, m.clock())
	m.settle()
}

func (m *member) chunks(meta *SnapshotMeta) []byte {
	var all []byte
	for i := range meta.Chunks {
		all = append(all, m.disk.state.chunks[ChunkRead{meta.Gen, i}]...)
	}
	return all
}

func (m *member) crash(synced int) {
	m.sync(synced, false)
	m.core = nil
}

// sync makes the next n writes durable; notify says whether the core learns of it.
func (m *member) sync(n int, notify bool) {
	for range n {
		m.sim.checker.durable(m, &m.disk.waiting[0])
		m.disk.sync(1)
	}
	if notify && n > 0 {
		m.core.Persisted(m.disk.durable())
		m.settle()
	}
}

// deliver hands a message over; what its receiver is down for is lost.
func (sim *simulation) deliver(p packet) {
	to := sim.members[p.to-1]
	if to.core == nil {
		return
	}
	switch {
	case p.hello != nil:
		to.handleHello(p.hello)
	case p.as == nil || to.core.AcceptsFrom(p.as):
		to.core.Step(p.from, &p.m)
	}
	to.settle()
}

// handleHello acts as a driver does: it answers an unknown process with its own
// hello, as at the start of a connection.
func (m *member) handleHello(h *Hello) {
	peer := LastSeen{Incarnation: h.Self.Incarnation, Process: h.Self.Process}
	if known := &m.met[h.Node-1]; *known != peer {
		*known = peer
		m.sendHello(h.Node)
	}
	if err := m.core.HandleHello(h); err != nil {
		m.sim.refused = append(m.sim.refused, err)
		if from := m.sim.members[h.Node-1].core; from != nil && from.Membership().Process == h.Self.Process {
			from.RejectedBy(m.id, err.Error())
		}
	}
}

// sendHello sends this member's hello, if it has one.
func (m *member) sendHello(to NodeID) {
	if h, ok := m.core.Hello(); ok {
		m.hello = &h
		m.sim.net = append(m.sim.net, packet{from: m.id, to: to, hello: &h})
	}
}

// newStore gives a member an empty disk with a store of its own.
func (m *member) newStore(join bool) {
	m.sim.stores++
	m.store, m.join = StoreID{byte(m.sim.stores)}, join
	m.swapDisk(stored{})
}

// swapDisk gives a member another disk, regardless of its earlier promises.
func (m *member) swapDisk(state stored) {
	m.core = nil
	m.disk = disk{state: state}
	m.sim.checker.promised[m.id-1] = Ballot{}
}

// settle ends a round and starts the work that the core has requested.
func (m *member) settle() {
	m.core.Tick(m.clock())
	m.finish()
}

// finish is the part of a round after its Tick.
func (m *member) finish() {
	m.core.Take(&m.out)
	if m.sim.noted {
		m.noteOutput()
	}
	m.sim.checker.led(m)
	m.sim.checker.written(m, m.out.Writes)
	m.disk.add(m.out.Writes)
	for _, r := range m.out.Restores {
		if r.Index == 0 {
			m.parts = nil
			m.sm.arriving = nil
		}
		m.sm.arriving = append(m.sm.arriving, r.Data...)
		if r.Index+1 == r.Meta.Chunks {
			m.sm.restore(&r.Meta, m.sm.arriving)
			m.restored++
		}
	}
	for i := range m.out.Chosen {
		m.sim.checker.delivered(m, &m.out.Chosen[i])
		m.sm.apply(&m.out.Chosen[i])
	}
	m.sim.checker.digest(m)
	if m.out.Hello {
		for _, other := range m.sim.members {
			if other != m {
				m.sendHello(other.id)
			}
		}
	}
	for _, found := range m.out.Copies {
		m.sim.refused = append(m.sim.refused, found)
	}
	for _, s := range m.out.Sends {
		m.sim.checker.leaves(m, &s)
		m.sim.net = append(m.sim.net, packet{from: m.id, to: s.To, m: s.Message, as: m.hello})
	}
	m.reads = append(m.reads, m.out.Reads...)
	if m.out.WantSnapshot {
		m.parts = m.sm.snapshot()
	}
}

// propose makes an entry of the next number.
func (m *member) propose() {
	m.core.Tick(m.clock())
	if m.core.Ready() {
		m.core.Propose(m.sim.checker.command())
	}
	m.finish()
}

// chunk hands over the next chunk of the snapshot that is asked for.
func (m *member) chunk() {
	m.core.Tick(m.clock())
	if len(m.parts) > 0 && m.core.SnapshotReady() {
		m.core.SnapshotChunk(m.parts[0], len(m.parts) == 1)
		m.parts = m.parts[1:]
	}
	m.finish()
}

// read answers the oldest read of a chunk, from what is durable.
func (m *member) read() {
	r := m.reads[0]
	m.reads = m.reads[1:]
	m.core.ChunkRead(r, m.disk.state.chunks[r])
	m.settle()
}

// machine is a state machine whose whole state is a hash over its history.
type machine struct {
	slot     Slot
	hash     uint64
	now      LogTime
	arriving []byte
}

func (s *machine) apply(ch *Chosen) {
	if ch.Slot != s.slot+1 || ch.Now < s.now {
		panic(fmt.Sprintf("slot %d at %d delivered after slot %d at %d", ch.Slot, ch.Now, s.slot, s.now))
	}
	s.slot, s.now = ch.Slot, ch.Now
	if ch.Effective {
		s.mix(uint64(ch.Now))
		for _, b := range ch.Payload {
			s.mix(uint64(b))
		}
	}
}

func (s *machine) mix(v uint64) { s.hash = (s.hash ^ v) * 0x100000001b3 }

// snapshot encodes the state, in one chunk, two or three.
func (s *machine) snapshot() [][]byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(s.slot))
	b = binary.BigEndian.AppendUint64(b, s.hash)
	b = binary.BigEndian.AppendUint64(b, uint64(s.now))
	return slices.Collect(slices.Chunk(b, 8*(1+int(s.slot)%3)))
}

func (s *machine) restore(meta *SnapshotMeta, b []byte) {
	*s = machine{
		slot: Slot(binary.BigEndian.Uint64(b)),
		hash: binary.BigEndian.Uint64(b[8:]),
		now:  LogTime(binary.BigEndian.Uint64(b[16:])),
	}
	if s.slot != meta.Slot || s.now != meta.Now || len(b) != 24 {
		panic(fmt.Sprintf("snapshot %+v restores to slot %d at %d", meta, s.slot, s.now))
	}
}

// syncAll, readAll and chunkAll do all that their disk or their state machine
// can do at this moment, and report whether that was anything.
func (m *member) syncAll() bool {
	n := len(m.disk.waiting)
	m.sync(n, true)
	return n > 0
}

func (m *member) readAll() bool {
	n := len(m.reads)
	for range n {
		m.read()
	}
	return n > 0
}

func (m *member) chunkAll() bool {
	moved := false
	for len(m.parts) > 0 && m.core.SnapshotReady() {
		m.chunk()
		moved = true
	}
	return moved
}
