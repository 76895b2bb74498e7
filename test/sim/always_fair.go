package sim

import (
	"cmp"
	"math"
	"slices"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// alwaysFair checks that a light client does not wait for a heavy one: between a connection's request and
// its next turn, no other connection gets more than a few turns. It also knows which tries a leader may answer
// without the log, because it was still holding them back when they were superseded, and checks that
// none of those is proposed behind what has superseded it.
type alwaysFair struct {
	waiting     []*turnWaiter
	superseded  map[uint64]int             // by request number: the tries below this
	arrivals    int                        // of commands at any leader
	first, last map[tryInTerm]int          // when each did so, since a client may send one twice
	overtaker   map[numberInTerm]tryInTerm // the highest that has been proposed
}

// tryInTerm is a try of an acquire, or its withdrawal, which counts as the highest.
type tryInTerm struct {
	numberInTerm
	try int
}

type numberInTerm struct {
	term   consensus.Ballot
	number uint64
	key    string
}

func tryOf(term consensus.Ballot, c *lock.Command) (t tryInTerm, ok bool) {
	t = tryInTerm{numberInTerm{term, c.Owner, c.Key}, int(c.Try)}
	if c.Op == 'W' {
		t.try = math.MaxInt
	}
	return t, c.Op == 'Q' || c.Op == 'W'
}

// turnWaiter is a connection with a command that the leader has got and not proposed.
type turnWaiter struct {
	session *session
	conn    lock.Conn
	term    consensus.Ballot
	passed  map[lock.Conn]int // how many commands others have had proposed since
}

// passedMax is three turns of the shortest commands that a heavy client sends.
const passedMax = 3 * exchange.BatchBytes / 36

// submits is called before the Submission of e reaches the sequencer. It notes the tries in every run, because
// a crowd or a stall makes a leader hold commands back even with the usual window.
func (a *alwaysFair) submits(e *hostEdge) {
	h, rest := e.host, e.up.Commands
	overloaded := h.sim.params.Overload.WindowBytes != 0
	if a.superseded == nil {
		a.superseded, a.overtaker = map[uint64]int{}, map[numberInTerm]tryInTerm{}
		a.first, a.last = map[tryInTerm]int{}, map[tryInTerm]int{}
	}
	for _, b := range e.up.Batches {
		commands, _ := commandsOf(rest[:b.Bytes]) // the check of the answers reports a malformed batch
		rest = rest[b.Bytes:]
		for _, c := range commands {
			if t, ok := tryOf(b.Ballot, &c); ok {
				a.arrivals++
				a.superseded[c.Owner] = max(a.superseded[c.Owner], t.try)
				a.first[t], a.last[t] = cmp.Or(a.first[t], a.arrivals), a.arrivals
			}
			s := h.sessionOf(c.Conn)
			mayBeRefused := c.Op == 'Q' || (c.Op == 'A' || c.Op == 'a') && b.Name == limitedName // and never proposed
			if !overloaded || mayBeRefused || c.Op == lock.OpInspect || s == nil || !h.leads() || b.Ballot != h.term {
				continue
			}
			if !slices.ContainsFunc(a.waiting, func(w *turnWaiter) bool { return w.session == s }) {
				a.waiting = append(a.waiting, &turnWaiter{s, c.Conn, b.Ballot, map[lock.Conn]int{}})
			}
		}
	}
}

// wrote: a round of h has made ws.
func (a *alwaysFair) wrote(h *host, ws []consensus.Write) {
	a.waiting = slices.DeleteFunc(a.waiting, func(w *turnWaiter) bool { return w.session.conn == nil || w.term != w.session.host.term })
	for i := range ws {
		for _, e := range ws[i].Entries {
			if a.first != nil && e.Kind == consensus.KindCommands && e.Origin == h.term {
				commands, _ := commandsOf(e.Payload)
				for _, c := range commands {
					a.proposed(h, c.Conn)
					if t, ok := tryOf(e.Origin, &c); ok {
						a.proposedTry(h, t)
					}
				}
			}
		}
	}
}

func (a *alwaysFair) proposed(h *host, conn lock.Conn) {
	a.waiting = slices.DeleteFunc(a.waiting, func(w *turnWaiter) bool {
		if w.session.host != h || conn == 0 {
			return false
		}
		if w.passed[conn]++; w.passed[conn] > passedMax {
			checkFair.failf("%v has proposed %d commands of another connection while a request of c%d waits", h, w.passed[conn], w.session.client.id)
		}
		return conn == w.conn
	})
}

func (a *alwaysFair) proposedTry(h *host, t tryInTerm) {
	ahead, ok := a.overtaker[t.numberInTerm]
	switch {
	case !ok || t.try >= ahead.try:
		a.overtaker[t.numberInTerm] = t
	case a.last[t] < a.first[ahead]:
		checkFair.failf("%v has let try %d for %s be overtaken by its retry or withdrawal, and proposes it all the same", h, t.try, t.key)
	}
}

// excuses reports whether f may time out a try of s without the log.
func (a *alwaysFair) excuses(s *session, f *reply) bool {
	excused := f.Op == 'T' && slices.ContainsFunc(s.sent, func(o *op) bool {
		return o.Request != 0 && int(o.Try) < a.superseded[o.Request] && s.answers(o, f)
	})
	if excused {
		s.sim.checks.stats.SupersededWhileHeld++
	}
	return excused
}
