package history

import "sort"

// An inspect changes nothing, and its answer is a number of holders. At a key that is not shared it
// takes part in the search. At a shared key, that number must lie between the holders that surely
// were there all the while, and those that may have been.

// inspect is keyLog.step for an answered inspect. One that finds no holder leaves the grant in the
// state: a standalone server does not count an expired holder, whose release may still succeed.
func (k *keyLog) inspect(s state, o *Op) (state, bool) {
	if o.Holders > 0 {
		return s, s.held && !s.mustBeOver(o, s.over)
	}
	if !s.held {
		return s, true
	}
	end := k.mayEnd(s)
	s.now = max(s.now, o.Call, end)
	return s, end <= o.Return
}

// miscounted finds inspects whose number of holders is impossible at any instant of their own time.
func (k *keyLog) miscounted(f *findings, r *Rules) {
	var until []int64
	for _, o := range k.ops {
		switch {
		case o.Outcome != Inspected:
		case !k.shared && o.Holders > 1:
			f.add(Answers, k.name, "a key that was never shared has several holders: %v", o)
		case k.shared:
			if until == nil {
				until = k.heldUntil(r)
			}
			if least, most := k.holdersDuring(o, until); o.Holders < least || o.Holders > most {
				f.add(Answers, k.name, "the key had between %d and %d holders: %v", least, most, o)
			}
		}
	}
}

// holdersDuring bounds the holders of a shared key while o was open. until is from heldUntil.
func (k *keyLog) holdersDuring(o *Op, until []int64) (least, most int) {
	n := sort.Search(len(k.rivals), func(i int) bool { return k.rivals[i].Call > o.Return })
	for ; n > 0 && k.rivals[n-1].latest >= o.Call; n-- {
		r := k.rivals[n-1]
		if r.until < o.Call || r.Outcome != Granted && !r.mayHaveActed() {
			continue
		}
		most++
		if r.Outcome == Granted && r.Return < o.Call && until[k.place[r.Token]] > o.Return {
			least++
		}
	}
	return least, most
}
