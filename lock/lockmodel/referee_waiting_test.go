package lockmodel

import (
	"math"
	"slices"
)

// The referee's part for waiting periods. It works out from the commands until when no token may be issued, and what renewals have promised.

// demands is what leaders have asked for.
type demands struct {
	begun      bool // the log has had its first entry
	grantsFrom uint64
	firmUntil  uint64
	tokenFloor uint64
}

// renewal is a grant, as it was when its client got Kept.
type renewal struct {
	Grant
	until uint64
}

func (r *referee) noteDemands() {
	d, now, s := &r.demands, r.model.now, r.model.settings
	if !d.begun && s.Version >= releaseLaterVersion && s.GrantAfter > 0 {
		d.grantsFrom = now + s.GrantAfter
		if !s.MayWaive {
			d.firmUntil = d.grantsFrom
		}
	}
	d.begun = true
	switch c := r.command; c.Op {
	case Wait:
		d.grantsFrom = max(d.grantsFrom, now+c.Period.Length)
		d.tokenFloor = max(d.tokenFloor, c.Period.TokenFloor)
	case Waive:
		d.grantsFrom = min(d.grantsFrom, max(d.firmUntil, now, 1))
	}
	if r.lastToken == 0 && s.TokenSeed == math.MaxUint64 { // a standalone server forgets that seed, and any floor with it
		d.tokenFloor = 0
	}
}

func (r *referee) checkDemands(o Outcome) {
	switch d := r.demands; {
	case o.Result != Granted:
	case r.model.now < d.grantsFrom:
		keptWaiting.broken("%s comes before %s", outcomeText(o), clockText(d.grantsFrom))
	case o.Token <= d.tokenFloor:
		risingTokens.broken("%s is not above the floor %d", outcomeText(o), d.tokenFloor)
	}
}

// retried returns the live grant whose acquire the command repeats, or nil.
func (e *event) retried() *Grant {
	c := e.command
	i := slices.IndexFunc(e.grants, func(g Grant) bool {
		return g.Op.numbered() && c.Op == g.Op && c.Owner == g.Owner && c.Try > g.Try && e.live(g)
	})
	if i < 0 {
		return nil
	}
	return &e.grants[i]
}

// givenBack returns the grant that a retry has ended without getting another, or nil.
func (e *event) givenBack() *Grant {
	if g := e.retried(); g != nil && !e.model.Holds(g.Keys[0], g.Token) && e.answer().Result != Granted {
		return g
	}
	return nil
}

// checkRenewals checks that a renewed grant lasts as long as its client was told.
func (r *referee) checkRenewals() {
	m := r.model
	r.renewals = filter(r.renewals, func(k renewal) bool { return m.now < k.until && !r.mayEnd(k.Grant) })
	for _, o := range r.outcomes {
		if o.Result == Kept {
			r.renewals = append(r.renewals, renewal{*m.holder(o.Key, o.Token), m.now + r.command.lease()})
		}
	}
	for _, k := range r.renewals {
		if g := m.holder(k.Keys[0], k.Token); g == nil || g.Deadline < k.until {
			keptRenewals.broken("t%d was renewed until %s", k.Token, clockText(k.until))
		}
	}
}

// mayEnd reports whether the event is one of the only exceptions to keptRenewals: a release, a grant in the place of g, the
// end of a connection to which it is bound or, unless it is pinned, a withdrawal or a retry by its own client.
func (e *event) mayEnd(g Grant) bool {
	c := e.command
	released := slices.ContainsFunc(e.outcomes, func(o Outcome) bool { return o.Result == Released && o.Token == g.Token })
	replaced := c.Op.numbered() && continues(g.Claim, c.Owner, c.Holder) && e.answer().Result == Granted
	disconnected := c.Op == Gone && c.Conn == g.Conn && e.model.settings.ReleaseOnDisconnect
	disowned := g.Op.numbered() && c.Owner == g.Owner && (c.Op == Withdraw || c.Op == g.Op && c.Try > g.Try)
	return released || replaced || disconnected || disowned && !g.Pinned
}
