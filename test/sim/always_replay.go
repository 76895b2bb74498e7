package sim

import (
	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/lock/lockmodel"
	"ticketing/node"
)

// alwaysReplay: every answer is what lockmodel, fed with the chosen log from
// its first slot on, says to that request; each goes to the connection that
// asked, in the order of the log, none is left out, and none is given before
// its entry is applied.
type alwaysReplay struct {
	model *lockmodel.Model
	// slots are the outcomes of each applied slot, by slot-1.
	slots [][]lockmodel.Outcome
	// due are the outcomes that the round being judged must answer.
	due []dueAnswer
}

type dueAnswer struct {
	lockmodel.Outcome
	given bool
}

func (a *alwaysReplay) begin() { a.due = a.due[:0] }

// applied: h has applied e in this round, and if it is answered, as its leader.
func (a *alwaysReplay) applied(w *World, h *host, answered bool, e *consensus.Chosen) {
	if int(e.Slot) == len(a.slots)+1 {
		a.slots = append(a.slots, a.replay(w, e))
		w.checks.holders.judge(w, a.model)
	}
	if int(e.Slot) > len(a.slots) {
		failf("%s applied slot %d before any node applied slot %d", h.name, e.Slot, len(a.slots)+1)
	}
	if answered {
		outcomes := a.slots[e.Slot-1]
		for _, o := range outcomes {
			a.due = append(a.due, dueAnswer{Outcome: o})
		}
		if len(outcomes) > 0 {
			w.checks.log.answering(w, h, e)
		}
	}
}

// replay gives e to the model.
func (a *alwaysReplay) replay(w *World, e *consensus.Chosen) []lockmodel.Outcome {
	if a.model == nil {
		a.model = lockmodel.New(lock.TimeoutsPerEntry)
	}
	switch {
	case !e.Effective:
		return nil
	case e.Kind == consensus.KindLeaderStart:
		s, err := lock.DecodeSettings(e.Payload)
		if err != nil {
			failf("settings in slot %d: %v", e.Slot, err)
		}
		w.checks.tokens.started(s.TokenSeed)
		a.model.Start(uint64(e.Now), modelSettings(s))
		return nil
	}
	commands, err := commandsOf(e.Payload)
	if err != nil {
		failf("commands in slot %d: %v", e.Slot, err)
	}
	var batch []lockmodel.Command
	for _, c := range commands {
		batch = append(batch, modelCommand(c))
	}
	outcomes := a.model.Apply(uint64(e.Now), batch)
	for i := range outcomes {
		w.checks.tokens.begun = w.checks.tokens.begun || outcomes[i].Verdict == lockmodel.Granted
	}
	return outcomes
}

// replied: h sends r at the end of this round.
func (a *alwaysReplay) replied(h *host, r *node.Reply) {
	s := h.sessionOf(r.Conn)
	if s == nil {
		failf("%s answers connection %d, which is gone", h.name, r.Conn.Index())
	}
	for b := r.Bytes; len(b) > 0; {
		f, n := s.parse(b)
		if n == 0 {
			failf("%s sends half a frame: %q", h.name, b)
		}
		b = b[n:]
		h.w.checks.told.replied(s, &f)
		if s.isOutcome(&f) {
			a.claim(h, s, &f)
		}
	}
}

// claim finds the outcome that f tells: the first of its connection that is not
// told yet. A Busy may also stand for the connection's own cap.
func (a *alwaysReplay) claim(h *host, s *session, f *reply) {
	for i := range a.due {
		d := &a.due[i]
		if d.given || d.Conn != uint64(s.conn) {
			continue
		}
		if s.isOf(&d.Outcome, f.frame) {
			d.given = true
			return
		}
		break
	}
	if f.op != 'B' {
		failf("%s answers %c token=%d owner=%d id=%d %q, which is not what the log says next to that connection",
			h.name, f.op, f.token, f.owner, f.id, f.text)
	}
}

// end: everything that the round decided for an open connection has been told.
func (a *alwaysReplay) end(h *host) {
	for i := range a.due {
		d := &a.due[i]
		s := h.sessionOf(node.Conn(d.Conn))
		switch {
		case s != nil && !d.given:
			failf("%s did not tell c%d the outcome %+v", h.name, s.client.id, d.Outcome)
		case s == nil && d.Verdict == lockmodel.Granted:
			h.w.checks.givenBack.undelivered(h, d.Token)
		}
	}
}

// sessionOf returns the open session that the node knows as c.
func (h *host) sessionOf(c node.Conn) *session {
	if c == 0 || c.Index() >= len(h.sessions) {
		return nil
	}
	if s := h.sessions[c.Index()]; s != nil && s.conn == c {
		return s
	}
	return nil
}

func modelSettings(s lock.Settings) lockmodel.Settings {
	return lockmodel.Settings{
		MaxKeys: s.MaxKeys, MaxWaiters: s.MaxWaiters, MaxWaitersPerKey: s.MaxWaitersPerKey,
		WaitZeroBlocks: s.WaitZeroBlocks, ReleaseOnGone: s.ReleaseOnGone, Lazy: s.Lazy, TokenSeed: s.TokenSeed,
	}
}

func modelCommand(c lock.Command) lockmodel.Command {
	ops := map[byte]lockmodel.Op{
		'A': lockmodel.Acquire, 'R': lockmodel.Release, 'K': lockmodel.Keep, 'G': lockmodel.Gone, 'E': lockmodel.Expire,
		'F': lockmodel.Free, 'a': lockmodel.AcquireSet, 'r': lockmodel.ReleaseSet,
	}
	m := lockmodel.Command{
		Op: ops[c.Op], Conn: uint64(c.Conn), Owner: c.Owner, Token: c.Token, Wait: c.Wait, WaitMillis: c.WaitMillis,
		Lease: c.Lease, Key: c.Key, Set: c.Set,
	}
	if m.Set != nil {
		m.Key = ""
	}
	return m
}
