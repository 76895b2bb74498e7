package lock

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
	keys := t.grantKeys(g, new(keyBuffer))
	receipt := &Receipt{Keys: make([]string, len(keys)), Remaining: g.deadline() - t.now, Pinned: t.profiles.At(g.profile).pinned}
	for i, key := range keys {
		receipt.Keys[i] = string(t.keys.Bytes(key))
	}
	o.Receipt = receipt
	o.Key = t.keys.Bytes(g.firstKey)
	o.Token = g.token()
	o.Place, o.HasPlace = t.placeOf(g)
	o.LeaseSeconds = leaseSeconds(uint32(receipt.Remaining / millisecond))
	t.observers.sink.Outcome(o)
}
