package lock

// What a watch needs of the table. None of it is a rule, and none of it changes what is replicated.

// Sight is as much of a key as a watch compares. Tokens only rise, so equal sights have equal holders.
type Sight struct {
	State   RefusalReason // 0 without a holder, and otherwise RefusedHeld or RefusedDone, by the newest
	Holders int
	Token   uint64 // of the newest
}

// Sight returns what a watch sees of key. Unlike Inspect, it counts an expired holder until that is removed, because
// only then is the function of OnChange called.
func (t *Table) Sight(key string) Sight {
	k := t.keys.find([]byte(key))
	newest := t.newestHolder(k)
	if newest == 0 {
		return Sight{}
	}
	s := Sight{State: RefusedHeld, Holders: t.holderCount(k), Token: t.grants.At(newest).token()}
	if t.done(newest) {
		s.State = RefusedDone
	}
	return s
}

// DescribeNewest is Sight with the details of the newest holder, and without its token.
func (t *Table) DescribeNewest(key string) *Refusal {
	k := t.keys.find([]byte(key))
	found := &Refusal{Key: key, Holders: t.holderCount(k)}
	if newest := t.newestHolder(k); newest != 0 {
		t.describeHolder(found, newest)
	}
	return found
}

// newestHolder returns the holder of key with the highest token, or 0. key may be 0.
func (t *Table) newestHolder(key keyID) grantID {
	if key == 0 {
		return 0
	}
	if s := t.sharersOf(key); s != nil {
		_, newest, _ := s.byToken.Max()
		return newest
	}
	return t.keys.At(key).holder
}

// OnChange has f called with each key whose Sight may be changing, until OnChange is called with nil. f runs in the
// middle of Apply, where a hand-off looks like a free key. So it may only note the key, and must not keep the slice.
func (t *Table) OnChange(f func(key []byte)) { t.observers.onChange = f }

func (t *Table) reportChange(keys []keyID) {
	if f := t.observers.onChange; f != nil {
		for _, key := range keys {
			f(t.keys.Bytes(key))
		}
	}
}
