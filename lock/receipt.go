package lock

import "strings"

// Receipt describes the grant that an S has got, or that a U or an O has found. Its client can know
// neither which keys of a pool it has, nor what other calls with its holder ID have done to the grant.
type Receipt struct {
	Keys      []string // in the order of their bytes
	Remaining Time     // until the deadline
	Pinned    bool
}

// answerWithReceipt completes o, which has the result and says whom it answers, and reports it.
func (t *Table) answerWithReceipt(o *Outcome, id grantID) {
	g := t.grants.At(id)
	receipt := &Receipt{Keys: t.copyOfKeys(g), Remaining: g.deadline() - t.now, Pinned: t.profiles.At(g.profile).pinned}
	o.Receipt = receipt
	o.Key = t.keys.Bytes(g.firstKey)
	o.Token = g.token()
	o.Place, o.HasPlace = t.placeOf(g)
	o.LeaseSeconds = leaseSeconds(uint32(receipt.Remaining / millisecond))
	t.observers.sink.Outcome(o)
}

// copyOfKeys returns the keys of a grant as parts of one string, which spares an allocation for each.
func (t *Table) copyOfKeys(g *grant) []string {
	keys := t.grantKeys(g, new(keyBuffer))
	length := 0
	for _, key := range keys {
		length += len(t.keys.Bytes(key))
	}
	var all strings.Builder
	all.Grow(length)
	copies := make([]string, len(keys))
	for i, key := range keys {
		begin := all.Len()
		all.Write(t.keys.Bytes(key))
		copies[i] = all.String()[begin:]
	}
	return copies
}
