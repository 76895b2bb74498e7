package consensus

// deliverChosen passes each chosen entry to the state machine, exactly once.
func (c *Core) deliverChosen() {
	clear(c.chosen)
	c.chosen = c.chosen[:0]
	for c.applied < c.commit {
		e := c.log.at(c.applied + 1)
		chosen := Chosen{
			Slot:      e.Slot,
			Origin:    e.Origin,
			Stamp:     e.Stamp,
			Kind:      e.Kind,
			Payload:   e.Payload,
			Effective: c.state.apply(e),
		}
		chosen.Now = c.state.now
		c.applied = e.Slot
		if e.Kind == KindReplace {
			chosen.Kind, chosen.Payload = KindCommands, nil
			if chosen.Effective {
				c.applyReplacement(e)
			}
		}
		c.chosen = append(c.chosen, chosen)
		c.pending -= cost(e)
		c.snapshot.grown += cost(e)
	}
	c.becomeVoter()
}

// compactMemory drops entries that no member needs. A standalone server drops all applied
// ones. A cluster keeps everything above the snapshot, since a lagging member could get
// it from nowhere else.
func (c *Core) compactMemory() {
	if len(c.cfg.List.Members) == 1 {
		c.log.dropTo(c.applied)
		return
	}
	limits := &c.cfg.Limits
	needed := c.minNeededSlot()
	end := min(c.applied, c.snapshot.current.Slot)
	for c.log.count > 0 && c.log.first <= end && c.log.bytes > limits.KeptBytes &&
		(c.log.first < needed || c.log.bytes > limits.AwaitedBytes) {
		c.log.dropTo(c.log.first)
	}
}

// minNeededSlot returns the first slot that a live member may still need from this
// leader.
func (c *Core) minNeededSlot() Slot {
	needed := c.log.last() + 1
	if c.role != RoleLeader {
		return needed
	}
	for i := range c.leadership.followers {
		if f := &c.leadership.followers[i]; NodeID(i+1) != c.cfg.Node && c.alive(f) {
			needed = min(needed, f.has+1)
		}
	}
	return needed
}
