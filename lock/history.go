package lock

// EndReason says how a grant ended. Snapshots contain it.
type EndReason uint8

const (
	EndReleased     EndReason = iota + 1 // by a client, at once or with a delay
	EndExpired                           // by an Expire, or by an acquire in a standalone server
	EndForced                            // by an operator
	EndGivenBack                         // undelivered or withdrawn
	EndDisconnected                      // see Settings.ReleaseOnDisconnect
	EndReplaced                          // by a repeat of its request
)

// String returns the reason as shown to people.
func (r EndReason) String() string {
	return [...]string{"", "released", "expired", "forced", "given back", "disconnected", "replaced"}[r]
}

// End is the notable end of a grant, at one of its keys.
type End struct {
	Key          string
	Token, Owner uint64
	Identity
	Reason                   EndReason
	Granted, Deadline, Ended Time
	UnixNanos                int64 // Ended by the wall clock; 0 if the leader gave none
	Waiters                  int   // in the key's queue
	Waited                   Time  // by the first of them
}

// notableAfter is how long a grant must have been held or waited for to be notable.
const notableAfter = second

// history is a ring of the last HistoryMax notable ends.
type history struct {
	ring   []endRecord
	oldest int    // index in ring
	epoch  int64  // the wall clock at log time 0, as this leader has it; 0 if unknown
	total  uint64 // ends ever added
	digest uint64
}

// endRecord is an End that costs no allocation and no hash until somebody lists it.
type endRecord struct {
	End    // without Key, and with a request's number as Owner
	key    []byte
	origin origin
	digest uint64
}

// at returns the ith oldest record.
func (h *history) at(i int) *endRecord { return &h.ring[(h.oldest+i)%len(h.ring)] }

func (h *history) add(end *End, key []byte, o origin) {
	if len(h.ring) < HistoryMax {
		h.ring = append(h.ring, endRecord{})
	} else {
		h.oldest = (h.oldest + 1) % HistoryMax
	}
	h.total++
	r := h.at(len(h.ring) - 1)
	h.digest -= r.digest
	r.End, r.key, r.origin = *end, append(r.key[:0], key...), o
	r.digest = endDigest(r, h.total)
	h.digest += r.digest
}

// notable reports whether the end of a grant goes into the history: it was forced or overran its
// lease, or it was held or waited for longer than notableAfter. Recording every end would
// let a busy server overwrite the history within moments.
func (t *Table) notable(g *grant, keys []keyID, reason EndReason, ended Time) bool {
	if !t.extended() {
		return false
	}
	for _, key := range keys {
		if t.Waiters() > 0 && t.keys.At(key).details != 0 && t.longestWait(key) > notableAfter {
			return true
		}
	}
	overran := t.now >= g.deadline() && !t.profiles.At(g.profile).done
	return reason == EndForced || overran || ended-g.granted > notableAfter
}

// longestWait is how long the front waiter of key has waited. It is 0 for a waiter from before
// rules 3: snapshots do not say when that began to wait, so replicas would disagree.
func (t *Table) longestWait(key keyID) Time {
	if id := t.front(key); id != 0 {
		if w := t.waiters.At(id); t.profiles.At(w.profile).origin != fromBaseRules {
			return t.now - w.since
		}
	}
	return 0
}

func (t *Table) recordEnd(id grantID, keys []keyID, reason EndReason, ended Time) {
	g := t.grants.At(id)
	p := t.profiles.At(g.profile)
	end := End{
		Token: g.token(), Owner: g.owner, Identity: t.grantIdentity(id), Reason: reason,
		Granted: g.granted, Deadline: g.deadline(), Ended: ended,
	}
	if t.history.epoch != 0 {
		end.UnixNanos = t.history.epoch + int64(ended)
	}
	for _, key := range keys {
		end.Waiters, end.Waited = t.queueLen(key), t.longestWait(key)
		t.history.add(&end, t.keys.Bytes(key), p.origin)
	}
}

// History calls f for the notable ends of key, or of all keys if it is empty, the newest
// first, until f returns false. f must not change the table.
func (t *Table) History(key string, f func(*End) bool) {
	for i := len(t.history.ring) - 1; i >= 0; i-- {
		r := t.history.at(i)
		if key != "" && key != string(r.key) {
			continue
		}
		end := r.End
		end.Key, end.Owner = string(r.key), publicOwner(r.Owner, r.origin)
		if !f(&end) {
			return
		}
	}
}
