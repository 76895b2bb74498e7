package sim

import "ticketing/consensus"

// openRound plans the end of the round that begins with this event.
func (h *host) openRound() {
	if h.inRound {
		return
	}
	h.inRound = true
	life := h.life
	h.sim.after(h.sim.hostRand.span(0, h.sim.params.RoundDelay), func() { h.endRound(life) })
}

func (h *host) endRound(life int) {
	if h.node == nil || h.life != life {
		return
	}
	if h.paused {
		h.backlog = append(h.backlog, func() { h.endRound(life) })
		return
	}
	for _, e := range h.edges {
		e.sendSubmission()
	}
	h.inRound = false
	now := h.clock.read(h.sim.now)
	h.node.EndRound(now, &h.out)
	h.countDeferrals(now)
	if h.out.Err != nil {
		checkDigests.failf("%v can't follow the log: %v", h, h.out.Err)
	}
	before := h.term
	h.sim.checks.flushed(h, &h.out)
	if h.leads() && h.term != before {
		h.sim.termBegins(h)
	}
	h.submit(h.out.Writes)
	if h.out.Members {
		h.followContacts()
	}
	if h.out.Hello {
		h.others(h.sendHello)
	}
	for i := range h.out.Sends {
		h.sim.checks.sends(h, &h.out.Sends[i].Message)
		h.sim.network.send(h, &h.out.Sends[i])
	}
	for _, id := range h.out.Redials {
		if to := h.peer(id); to != nil {
			h.giveUp(to)
		}
	}
	for _, found := range h.out.Copies {
		h.turnAway(found)
	}
	for _, r := range h.out.Reads {
		h.readChunk(r)
	}
	for i, e := range h.edges {
		e.sendDelivery(&h.out.Deliveries[i], h.out.Idle)
	}
	if h.out.Idle && !h.shutdown.drained {
		h.exit()
	}
	if !h.onCopy && h.node.Retired() != consensus.NotRetired {
		h.retire()
	}
	h.planWake(h.out.Wake)
	h.perhapsDieBetweenEntries()
}

func (h *host) planWake(at consensus.MonotonicTime) {
	if h.wake == at {
		return
	}
	h.wake = at
	if at == 0 {
		return
	}
	life := h.life
	h.sim.at(h.clock.when(at), func() { h.alarm(life, at) })
}

// alarm opens a round at the time that was asked for last. A clock that has
// changed its rate since may not be there yet.
func (h *host) alarm(life int, at consensus.MonotonicTime) {
	if h.life != life || h.wake != at {
		return
	}
	if h.clock.read(h.sim.now) < at {
		h.sim.at(h.clock.when(at), func() { h.alarm(life, at) })
		return
	}
	h.wake = 0
	h.deliver(life, func() {})
}

// readChunk reads a chunk for another member. As in the server, no read overtakes an earlier one.
func (h *host) readChunk(r consensus.ChunkRead) {
	life := h.life
	h.disk.lastRead = max(h.disk.lastRead, h.sim.now+h.sim.diskRand.around(h.sim.params.SyncTime))
	h.sim.at(h.disk.lastRead, func() {
		h.deliver(life, func() {
			data, _ := h.disk.chunk(r.Gen, r.Index)
			h.node.ChunkRead(r, data)
		})
	})
}

// submit hands writes to the disk.
func (h *host) submit(ws []consensus.Write) {
	h.disk.queue = append(h.disk.queue, ws...)
	h.sync()
}

// sync begins to make durable what waits, unless something is on its way.
func (h *host) sync() {
	d := h.disk
	if len(d.syncing) > 0 || len(d.queue) == 0 {
		return
	}
	d.syncing, d.queue = d.queue, nil
	d.syncs++
	h.finishSync(h.sim.now + h.syncTime())
}

func (h *host) syncTime() Time {
	p := &h.sim.params
	t := h.sim.diskRand.around(p.SyncTime)
	if h.sim.faulty && h.sim.diskRand.chance(p.SyncSpike) {
		t *= 100
	}
	return t
}

// finishSync ends the sync under way at some time, if nothing else ends it before.
func (h *host) finishSync(at Time) {
	d := h.disk
	syncs, life := d.syncs, h.life
	h.sim.at(max(at, d.stalledUntil), func() {
		switch {
		case d.syncs != syncs:
			return
		case h.sim.now < d.stalledUntil:
			h.finishSync(d.stalledUntil)
			return
		case d.failNext:
			h.crash("a sync failed")
			return
		case h.sim.now < d.fullUntil:
			h.crash("the disk is full")
			return
		}
		d.write(d.syncing)
		for i := range d.syncing {
			h.sim.checks.durable(h, &d.syncing[i])
		}
		last := d.syncing[len(d.syncing)-1].Seq
		d.syncing = nil
		d.syncs++
		h.sync()
		h.deliver(life, func() { h.node.Persisted(last) })
	})
}

// healDisk ends what is wrong with the disk: what it held back gets through.
func (h *host) healDisk() {
	h.disk.heal()
	if len(h.disk.syncing) > 0 {
		h.finishSync(h.sim.now)
	}
}
