package logsim

import "ticketing/consensus"

// Event is something that a member has done and the Checker must hear of. It is plain data, and
// says as little as the check needs: the exploration works out only once what a given event
// makes of a given Checker.
type Event interface{ check(g *Checker) }

// Check panics if e is a violation, after the events so far.
func (g *Checker) Check(e Event) { e.check(g) }

// process names one run of a member, from a start to a crash.
type process struct {
	member consensus.NodeID
	start  uint64
}

// started is a new process, with the promise that it has recovered.
type started struct {
	member   consensus.NodeID
	store    consensus.StoreID
	promised consensus.Ballot
}

// led is a process that acts as the leader of a ballot.
type led struct {
	by     process
	node   consensus.NodeID
	ballot consensus.Ballot
}

// written is an entry on its way to a member's disk, at a true time.
type written struct {
	node  consensus.NodeID
	entry consensus.Entry
	at    float64
}

// accepted is an entry that has become durable.
type accepted struct {
	member consensus.NodeID
	entry  consensus.Entry
}

// voted is a message that relies on a promise, with the promise on its sender's disk.
type voted struct {
	member          consensus.NodeID
	ballot, durable consensus.Ballot
}

// vouched is an acknowledgement of a slot that is not on the sender's disk at that ballot.
type vouched struct {
	member consensus.NodeID
	ballot consensus.Ballot
	slot   consensus.Slot
}

// proposed is an entry in an Accept.
type proposed struct {
	ballot consensus.Ballot
	entry  consensus.Entry
}

// delivered is an entry that reaches a state machine.
type delivered struct {
	member   consensus.NodeID
	chosen   consensus.Chosen
	promised consensus.Ballot
	leads    bool
}

// reached is the state of a state machine after a slot.
type reached struct {
	member consensus.NodeID
	slot   consensus.Slot
	hash   uint64
	list   consensus.Slot // of the member list in force
}

// report hands an event to the Checker, or to whoever takes its place.
func (sim *Simulation) report(e Event) {
	if sim.isolated {
		sim.Events = append(sim.Events, e)
		return
	}
	sim.Checker.Check(e)
}

// reportSend reports what a message claims, as it leaves its sender.
func (m *Member) reportSend(msg *consensus.Message) {
	disk := &m.Disk.State
	switch msg.Type {
	case consensus.MsgPrepare, consensus.MsgPromise:
		m.Sim.report(voted{m.ID, msg.Ballot, disk.Promised})
	case consensus.MsgAccepted, consensus.MsgHeartbeatResponse:
		m.Sim.report(voted{m.ID, msg.Ballot, disk.Promised})
		for k := disk.First(); k <= msg.Slot; k++ {
			if k > disk.last() || disk.Entries[k-disk.First()].Ballot.Less(msg.Ballot) {
				m.Sim.report(vouched{m.ID, msg.Ballot, k})
			}
		}
	case consensus.MsgAccept:
		for _, e := range msg.Entries {
			m.Sim.report(proposed{msg.Ballot, e})
		}
	}
}

// Isolated returns a simulation of which only member id is left, and that shares its memory with
// this one. What the member sends collects in Net, and what it reports in Events, unchecked.
func (sim *Simulation) Isolated(id consensus.NodeID) *Simulation {
	alone := &Simulation{cfg: sim.cfg, Now: sim.Now, Stores: sim.Stores, slowRejections: true, isolated: true}
	for _, m := range sim.Members {
		kept := Member{ID: m.ID, Node: m.Node, Address: m.Address, Store: m.Store}
		if m.ID == id {
			kept = *m
		}
		kept.Sim = alone
		alone.Members = append(alone.Members, &kept)
	}
	return alone
}
