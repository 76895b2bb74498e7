package sim

import "ticketing/lock/lockmodel"

// alwaysNoEffect checks, for one connection, that a redirected request never grants, renews
// or ends a lock. In wire 2, M stands for all open requests. In wire 3, M
// and E each name one.
type alwaysNoEffect struct {
	unreported []lockmodel.Outcome // effects that the client has not been sent
	voidIDs    map[uint64]bool     // wire 3
	voidAll    bool                // wire 2: the client has been redirected, which also covers the requests that cross the M
}

// decided takes an outcome of the chosen log.
func (a *alwaysNoEffect) decided(s *session, o *lockmodel.Outcome) {
	switch o.Result {
	case lockmodel.Granted, lockmodel.Released, lockmodel.Kept, lockmodel.Withdrawn, lockmodel.Found:
		if a.voidIDs[o.Owner] || a.voidAll {
			a.fail(s, o)
		}
		a.unreported = append(a.unreported, *o)
	}
}

func (a *alwaysNoEffect) reported(o *lockmodel.Outcome) {
	for i := range a.unreported {
		if a.unreported[i] == *o {
			copy(a.unreported[1:], a.unreported[:i])
			a.unreported = a.unreported[1:]
			return
		}
	}
}

// redirected takes a frame that rules out any effect.
func (a *alwaysNoEffect) redirected(s *session, f *reply) {
	for i := range a.unreported {
		if o := &a.unreported[i]; !s.wire3 || o.Owner == f.ID {
			a.fail(s, o)
		}
	}
	if s.wire3 {
		a.voidIDs[f.ID] = true
		return
	}
	a.voidAll = true
	if f.Text == s.host.addresses.Client { // it leads again
		s.sim.checks.stats.RedirectsToSelf++
	}
}

func (a *alwaysNoEffect) fail(s *session, o *lockmodel.Outcome) {
	r := s.replyFor(o)
	checkNoEffect.failf("%v redirected %v, which rules out any effect, but the log says %v", s.host, s.requestOf(r), r)
}
