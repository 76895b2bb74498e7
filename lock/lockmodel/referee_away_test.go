package lockmodel

import "slices"

// The referee's part for awayVersion. It works out from the commands and outcomes who is gone, and who has a position to come back to.

// asker is whom the outcome of an acquire is for.
type asker struct{ conn, owner uint64 }

// absence is a request that has left the table without its client's knowledge.
type absence struct {
	turn   turn
	holder [16]byte
	key    string // its first
	since  uint64
	unsure bool // it is beyond the bounds of the promises, so the table may or may not remember it
}

func (e *event) hasRules7() bool { return e.model.settings.Version >= awayVersion }

// checkGone checks that each grant goes to somebody who has asked since the last disconnect of that connection.
func (r *referee) checkGone() {
	switch c := r.command; c.Op {
	case Acquire, AcquireSet, Request, JobRequest:
		r.connected[asker{c.Conn, c.Owner}] = true
	case Gone:
		for a := range r.connected {
			if a.conn == c.Conn {
				delete(r.connected, a)
			}
		}
	}
	for _, o := range r.outcomes {
		if o.Result == Granted && !r.connected[asker{o.Conn, o.Owner}] {
			noDeadGrants.broken("%s goes to a waiter that is gone", outcomeText(o))
		}
	}
}

// noteAbsences ends the absences that the command gives up, and begins those of the event.
func (r *referee) noteAbsences() {
	m, c := r.model, r.command
	if !r.hasRules7() {
		return
	}
	_, live, _ := r.withHolder()
	switch {
	case c.Op == Withdraw:
		delete(r.absent, c.Owner)
	case c.Op == FindHolder && len(live) <= 1:
		r.endAbsences(c.Holder, c.Set, false)
	}
	begun := r.beginAbsences()
	if len(r.absent) > 4*m.perEntry {
		for _, a := range r.absent {
			a.unsure = a.unsure || slices.Contains(begun, a) || m.now >= a.since+departedKeptFor
		}
	}
	if c.Op.numbered() && c.Try == 0 {
		delete(r.absent, c.Owner)
	}
}

// endAbsences notes that a later call with a holder ID has taken over at some keys, or with unsure that it may have.
func (r *referee) endAbsences(holder [16]byte, keys []string, unsure bool) {
	for number, a := range r.absent {
		switch {
		case holder == noHolder || a.holder != holder || !slices.Contains(keys, a.key):
		case unsure || a.unsure || r.command.Op.numbered() && r.command.Owner == number:
			a.unsure = true
		default:
			delete(r.absent, number)
			r.endedAt[number] = r.model.now
		}
	}
}

func (r *referee) beginAbsences() (begun []*absence) {
	m, c := r.model, r.command
	begin := func(request Claim, t turn, unsure bool) {
		r.endAbsences(request.Holder, request.Keys[:1], unsure)
		r.absent[request.Owner] = &absence{t, request.Holder, request.Keys[0], r.before, unsure}
		begun = append(begun, r.absent[request.Owner])
	}
	retried := r.givenBack()
	for _, g := range r.grants {
		revoked := c.Op == Free && c.Token == g.Token && r.outcomes[0].Result == Released
		if (revoked || retried != nil && retried.Token == g.Token) && g.Op.numbered() && !r.expired(g) {
			if next := first(r.inTurn(r.waiters), func(w *Waiter) bool { return r.competes(w, g.Keys) }); next != nil {
				begin(g.Claim, turn{at: max(r.arrived[next.Arrival].at, 2) - 1}, false)
			}
		}
	}
	sameHolder, _, _ := r.withHolder()
	for _, w := range r.waiters {
		found := slices.Contains(sameHolder, w)
		switch {
		case !w.Op.numbered() || r.stillWaits(w) || r.told(w):
		case m.overdue(w):
			if c.Op == 0 && w.Detached && r.before < w.Until { // a leader's first entry judges it by the time before
				begin(w.Claim, r.arrived[w.Arrival], true)
			}
		case c.Op == Withdraw && c.Owner == w.Owner, c.Op == FindHolder && found:
		case c.Op.numbered() && !m.lapsed(w) && (c.Owner == w.Owner || found):
			if c.Owner != w.Owner && r.mayHaveMissedTurn(w) {
				begin(w.Claim, r.arrived[w.Arrival], true)
			}
		default:
			begin(w.Claim, r.arrived[w.Arrival], false)
		}
	}
	return begun
}

// competes reports whether w stands in line for one of keys.
func (e *event) competes(w *Waiter, keys []string) bool {
	return len(common(w.Keys, keys)) > 0 && (!w.Detached || e.reserves(w))
}

// told reports whether the event has an answer for w.
func (e *event) told(w *Waiter) bool {
	return w.Conn != 0 && slices.ContainsFunc(e.outcomes, func(o Outcome) bool {
		return o.Conn == w.Conn && o.Owner == w.Owner && slices.Contains([]Result{Granted, TimedOut, Busy}, o.Result)
	})
}

// mayHaveMissedTurn reports whether a hand-off may have passed w before an acquire could take its position.
func (e *event) mayHaveMissedTurn(w *Waiter) bool {
	return e.command.Op == JobRequest && w.Away && first(e.model.waiters, func(heir *Waiter) bool { return heir.Arrival == w.Arrival }) == nil
}

// returning returns the absence that the command comes back from, or nil.
func (r *referee) returning() *absence {
	if !r.command.Op.numbered() {
		return nil
	}
	return r.absent[r.command.Owner]
}

// resumed is the turn of a request that returns with that arrival number. Its job may have arrived even earlier.
func (a *absence) resumed(arrivedAt, arrival uint64) turn {
	if a.turn.order == 0 || arrivedAt < a.turn.at {
		return turn{min(a.turn.at, arrivedAt), arrival}
	}
	return a.turn
}

// checkReturn checks what a request that comes back gets, and ends its absence if it has got anything.
func (r *referee) checkReturn() {
	a, c := r.returning(), r.command
	if a == nil {
		return
	}
	waiter, grant := r.model.byNumber(c.Owner)
	if waiter == nil && grant == nil {
		return
	}
	delete(r.absent, c.Owner)
	if a.unsure {
		return
	}
	waiters, live, _ := r.withHolder()
	displaced := func(w *Waiter) bool { return w.Owner != c.Owner && !r.mayHaveMissedTurn(w) }
	if slices.ContainsFunc(live, func(g Grant) bool { return g.Owner != c.Owner }) || first(waiters, displaced) != nil {
		newerStays.broken("%s takes over from a later call", commandText(c))
	}
	for _, key := range c.Set {
		if queue := r.model.queues[key]; !slices.Equal(queue, r.inTurn(queue)) {
			keptPosition.broken("%s does not have its position at %s", commandText(c), key)
		}
	}
}
