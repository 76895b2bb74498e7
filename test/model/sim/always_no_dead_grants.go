package sim

import (
	"ticketing/consensus"
	"ticketing/lock/lockmodel"
)

// alwaysNoDeadGrants checks that no key goes to a waiter whose disconnect has been applied. It sees only the
// commands in log order and their answers.
type alwaysNoDeadGrants struct {
	gone map[uint64]bool // the connections of this term that have a disconnect
}

func (a *alwaysNoDeadGrants) entry(e *consensus.Chosen) {
	if e.Kind == consensus.KindLeaderStart {
		a.gone = map[uint64]bool{}
	}
}

func (a *alwaysNoDeadGrants) step(c *lockmodel.Command, outcomes []lockmodel.Outcome) {
	if c != nil && c.Op == lockmodel.Gone {
		a.gone[c.Conn] = true
	}
	for _, o := range outcomes {
		if o.Result == lockmodel.Granted && (o.Conn == 0 || a.gone[o.Conn]) {
			checkDeadGrants.failf("%v goes with %v to a waiter whose disconnect has been applied", keyList{o.Key}, token(o.Token))
		}
	}
}
