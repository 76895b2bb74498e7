package sim

import (
	"cmp"
	"math"
	"slices"

	"ticketing/consensus"
	"ticketing/lock"
)

// alwaysSuperseded knows which tries a leader may answer without the log, because they were still queued when a
// retry or a withdrawal superseded them. It checks that no such try is proposed after its retry or withdrawal.
type alwaysSuperseded struct {
	superseded  map[uint64]int             // by request number: tries below this value are superseded
	arrivals    int                        // how many tries have reached any leader
	first, last map[tryInTerm]int          // the value of arrivals when a try first and last arrived; it may be sent twice
	overtaker   map[numberInTerm]tryInTerm // the highest try that has been proposed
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
	return t, c.Op == 'Q' || c.Op == 'S' || c.Op == 'W'
}

// submits is called before the Submission of e reaches the sequencer. It notes the tries even in runs with the usual
// window, because many clients or a stall can make a leader queue commands there too.
func (a *alwaysSuperseded) submits(e *hostEdge) {
	rest := e.up.Commands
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
		}
	}
}

// wrote checks the tries that h has proposed in the writes ws of one round.
func (a *alwaysSuperseded) wrote(h *host, ws []consensus.Write) {
	for i := range ws {
		for _, e := range ws[i].Entries {
			if a.first != nil && e.Kind == consensus.KindCommands && e.Origin == h.term {
				commands, _ := commandsOf(e.Payload)
				for _, c := range commands {
					if t, ok := tryOf(e.Origin, &c); ok {
						a.proposedTry(h, t)
					}
				}
			}
		}
	}
}

func (a *alwaysSuperseded) proposedTry(h *host, t tryInTerm) {
	ahead, ok := a.overtaker[t.numberInTerm]
	switch {
	case !ok || t.try >= ahead.try:
		a.overtaker[t.numberInTerm] = t
	case a.last[t] < a.first[ahead]:
		checkSuperseded.failf("%v has let try %d for %s be overtaken by its retry or withdrawal, and proposes it all the same", h, t.try, t.key)
	}
}

// excuses reports whether f is the timeout of a superseded try of s, which needs no entry in the log.
func (a *alwaysSuperseded) excuses(s *session, f *reply) bool {
	excused := f.Op == 'T' && slices.ContainsFunc(s.sent, func(o *op) bool {
		return o.Request != 0 && int(o.Try) < a.superseded[o.Request] && s.answers(o, f)
	})
	if excused {
		s.sim.checks.stats.SupersededWhileHeld++
	}
	return excused
}
