package history

import (
	"cmp"
	"slices"
	"sort"
)

// reservers are the sets that waited for one key, by arrival, and when they may have
// had it reserved: from their arrival until they were answered, or given up.
type reservers struct {
	sets []reserver
	best []lastTwo // of this one and all before it
}

// lastTwo are the two sets that may have reserved the key for longest.
type lastTwo struct{ first, second reserver }

type reserver struct {
	set         *Op
	from, until int64
}

func (l lastTwo) with(r reserver) lastTwo {
	switch {
	case l.first.set == nil || r.until > l.first.until:
		return lastTwo{r, l.first}
	case l.second.set == nil || r.until > l.second.until:
		return lastTwo{l.first, r}
	}
	return l
}

func (k *keyLog) findReservers(r *Rules) {
	var list []reserver
	for _, o := range k.ops {
		if o.Kind != Acquire || o.takes() == 1 || o.wait() == 0 || o.Outcome == Busy {
			continue
		}
		until := o.Return
		if o.mayHaveActed() {
			until = r.settled(o)
		}
		list = append(list, reserver{o, k.arrival(o), until})
	}
	slices.SortStableFunc(list, func(a, b reserver) int { return cmp.Compare(a.from, b.from) })
	var best lastTwo
	for _, r := range list {
		best = best.with(r)
		k.reservers.sets = append(k.reservers.sets, r)
		k.reservers.best = append(k.reservers.best, best)
	}
}

// overlap reports whether another set than o may have had the key reserved at an
// instant between the call and the return of o.
func (s *reservers) overlap(o *Op) bool {
	n := sort.Search(len(s.sets), func(i int) bool { return s.sets[i].from > o.Return })
	if n == 0 {
		return false
	}
	longest := s.best[n-1].first
	if longest.set == o {
		longest = s.best[n-1].second
	}
	return longest.set != nil && longest.until >= o.Call
}

// each calls f for the sets that were asked for by a time, and may have had the key
// reserved at another.
func (s *reservers) each(asked, at int64, f func(set *Op)) {
	n := sort.Search(len(s.sets), func(i int) bool { return s.sets[i].from > asked })
	for ; n > 0 && s.best[n-1].first.until >= at; n-- {
		if r := s.sets[n-1]; r.until >= at {
			f(r.set)
		}
	}
}
