package sim

import (
	"ticketing/lock"
	"ticketing/lock/lockmodel"
	"ticketing/proto"
)

// alwaysListed checks what operators see and no answer shows: the names of holders, the
// history, and the number of detached waiters.
type alwaysListed struct{}

// granted compares the listing of a new holder with what its client sent.
func (alwaysListed) granted(o *op) {
	s := o.session
	if !s.extended || s.host.life != s.life {
		return
	}
	switch l, held := s.host.node.FindToken(o.HeldKeys()[0], o.Token); {
	case !held:
	case l.Address != s.client.name() || l.Note != o.note():
		checkListings.failf("%v lists %v with the address %q and the note %q", s.host, o, l.Address, l.Note)
	case !l.Done && (l.HasHolderID != (o.Holder != "") || o.Pinned && !l.Pinned):
		checkListings.failf("%v lists %v with a holder ID: %v, and as pinned: %v", s.host, o, l.HasHolderID, l.Pinned)
	}
}

// explained checks that an X or S gets its H. The only try of a request that does not wait can't
// have been stale or withdrawn, so something was in its way.
func (alwaysListed) explained(o *op, r *reply) {
	sim := o.session.sim
	if r.Op == proto.ReplyRefused {
		sim.checks.stats.Explained++
	}
	if r.Op == proto.ReplyTimedOut && (o.Detailed || o.Take > 0) && o.Try == 0 && o.WaitMillis == 0 && o.call != nil && o.call.last == o {
		checkListings.failf("%v refused %v without saying why", o.session.host, o)
	}
}

// applied compares the table of h with the model, which is at the same slot.
func (alwaysListed) applied(h *host, model *lockmodel.Model) {
	table := h.node.Table()
	if got, want := table.Detached(), model.Detached(); got != want {
		checkListings.failf("%v has %d detached waiters, but the log says %d", h, got, want)
	}
	type record struct {
		Key, Reason, Address, Note string
		Token, Ended, UnixNanos    uint64
		InTheWay                   bool
	}
	var got, want record
	table.History("", func(e *lock.End) bool {
		got = record{e.Key, e.Reason.String(), e.Address, e.Note, e.Token, uint64(e.Ended), uint64(e.UnixNanos), e.InTheWay}
		return false
	})
	if e, ok := model.LastEnd(); ok {
		want = record{e.Key, e.Reason, e.Address, e.Note, e.Token, e.Ended, e.UnixNanos, e.InTheWay}
	}
	if got != want {
		checkListings.failf("the history of %v ends with %+v, but the log says %+v", h, got, want)
	}
	checkRefusals(h, model)
}

// checkRefusals counts the refusals that are like the newest one. That all replicas have the same
// records follows from their digests.
func checkRefusals(h *host, model *lockmodel.Model) {
	table := h.node.Table()
	var newest *lock.Refused
	table.Refusals("", func(r *lock.Refused) bool { newest = r; return false })
	if newest == nil {
		return
	}
	got := 0
	table.Refusals(newest.Key, func(r *lock.Refused) bool {
		if r.How == newest.How && r.HasHolderID == newest.HasHolderID && r.Take == newest.Take {
			got += int(r.Count)
		}
		return true
	})
	// Only the refusals of large pools can fill the history. The model forgets nothing.
	complete := table.Reach(newest.Key, nil).Refusals == 0
	loss := lockmodel.Loss{Key: newest.Key, How: newest.How.String(), HasHolderID: newest.HasHolderID, Take: newest.Take}
	if want := model.Losses(loss); got > want || got < want && complete {
		checkListings.failf("the history of %v has %+v %d times, but the log says %d", h, loss, got, want)
	}
}
