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
		if e.Kind != KindCommands {
			chosen.Kind, chosen.Payload = e.Plain()
			if chosen.Effective {
				c.applyToMembers(e)
			}
		}
		c.chosen = append(c.chosen, chosen)
		c.pending -= cost(e)
		c.snapshot.grown += cost(e)
	}
	c.becomeVoter()
}

// applyToMembers carries out what an effective entry says about the members, if anything.
func (c *Core) applyToMembers(e *Entry) {
	if l, ok := e.List(); ok {
		c.applyList(l)
	} else if e.Kind == KindReplace {
		c.applyReplacement(e)
	}
}

// compactMemory drops entries that no member needs. A standalone server drops all applied
// ones. A cluster keeps everything above the snapshot, since a lagging member could get
// it from nowhere else.
func (c *Core) compactMemory() {
	if c.standalone {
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
	for _, n := range c.contacts.nodes {
		if f := &c.leadership.followers[n-1]; c.alive(f) {
			needed = min(needed, f.has+1)
		}
	}
	return needed
}
