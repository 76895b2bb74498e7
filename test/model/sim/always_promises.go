package sim

import "ticketing/consensus"

// alwaysPromises checks that the promise and the last slot on a disk never regress, even in a
// crash.
type alwaysPromises struct {
	promised [maxHosts]consensus.Ballot // by host.index
	last     [maxHosts]consensus.Slot
}

func (a *alwaysPromises) durable(h *host, w *consensus.Write) {
	if p := w.Promised; p != (consensus.Ballot{}) {
		if p.Less(a.promised[h.index]) {
			checkPromises.failf("%v lowered its promise on disk from ballot %v to %v", h, ballot(a.promised[h.index]), ballot(p))
		}
		a.promised[h.index] = p
	}
	if n := len(w.Entries); n > 0 {
		a.last[h.index] = max(a.last[h.index], w.Entries[n-1].Slot)
	}
	if w.Snapshot != nil {
		a.last[h.index] = max(a.last[h.index], w.Snapshot.Slot)
	}
}

func (a *alwaysPromises) recovered(h *host, rec *consensus.Recovered) {
	if rec.Promised.Less(a.promised[h.index]) {
		checkPromises.failf("%v had promised ballot %v, but restarted with %v", h, ballot(a.promised[h.index]), ballot(rec.Promised))
	}
	last := consensus.Slot(0)
	if rec.Snapshot != nil {
		last = rec.Snapshot.Slot
	}
	last += consensus.Slot(len(rec.Entries))
	if last < a.last[h.index] {
		checkPromises.failf("%v had synced up to slot %d, but restarted with a log that ends at %d", h, a.last[h.index], last)
	}
	// What the crash kept beyond the last sync counts from now on.
	a.promised[h.index], a.last[h.index] = rec.Promised, last
}

// wiped: h has another store, which has promised nothing.
func (a *alwaysPromises) wiped(h *host) {
	a.promised[h.index], a.last[h.index] = consensus.Ballot{}, 0
}
