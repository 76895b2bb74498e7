package sim

// awayMember is a member that keeps its own state while the others go back, because it was down, paused or cut off meanwhile.
// The last messages to it may lie in its sockets until long after their sender has gone.
type awayMember struct {
	*excursion
	host      *host
	reconnect func()
	hasLed    bool // when it left
}

// sendAway plans that nothing which is sent after the delay reaches h.
func (e *excursion) sendAway(h *host, delay Time) {
	a := &awayMember{excursion: e, host: h}
	e.absent = append(e.absent, a)
	e.after(e.r.span(0, delay), a.leave)
	e.after(delay, func() {
		a.reconnect = e.sim.network.cut(func(from, to *host) bool { return from == h || to == h })
		for _, sender := range e.sim.hosts {
			if sender.node != nil {
				e.lastSlot = max(e.lastSlot, sender.node.Consensus().Last)
			}
		}
		e.lastSlot = max(e.lastSlot, h.disk.image.last())
	})
}

func (a *awayMember) leave() {
	h, sim := a.host, a.sim
	a.hasLed = h.leads()
	switch how := a.r.IntN(5); {
	case how == 0:
		h.away = true
		h.crash("killed, and down until the others go back")
	case how < 3:
		sim.trace.line(sim.now, h.name, "absent", "it is paused")
		h.pause()
	default:
		sim.trace.line(sim.now, h.name, "absent", "it is cut off")
		h.unread = []func(){}
	}
}

// planToRead may let the member read its sockets before the others go back, which is after age at the earliest.
func (a *awayMember) planToRead(age Time) {
	if a.r.chance(0.4) {
		a.after(a.r.span(0, age), a.read)
	}
}

func (a *awayMember) read() {
	h := a.host
	late := h.unread
	h.unread = nil
	for _, arrive := range late {
		arrive()
	}
	h.resume()
}

// comeBack is called just before the others go back.
func (a *awayMember) comeBack() {
	h, sim := a.host, a.sim
	switch {
	case h.waits.policy.NothingHeld:
		h.crash("killed, since it would trust its --grant-after 0")
	case a.isInItsTerm():
		h.crash("killed, since it would go on in its term")
	}
	h.away = false
	sim.after(a.r.around(sim.params.ElectionTimeout/2), func() {
		a.reconnect()
		a.read()
		h.restart()
	})
}

// isInItsTerm reports whether the member still takes itself for the leader, and a majority would agree.
func (a *awayMember) isInItsTerm() bool {
	agree, voters := 0, a.sim.soundVoters(a.sim.list())
	for _, h := range voters {
		promised := h.disk.image.promised
		if s := a.saved[h]; s != nil {
			promised = s.image.promised
		}
		if !a.host.term.Less(promised) {
			agree++
		}
	}
	return a.host.leads() && agree > len(voters)/2
}
