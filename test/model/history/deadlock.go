package history

import "slices"

// deadlock finds sets that wait for each other in a calm interval. A set is blocked only by
// holders and by earlier waiting sets. So once all keys involved are free, the first of these
// sets must be granted.
func (f *findings) deadlock(keys []*keyLog, r *Rules, queued map[*Op]int64) {
	byName := map[string]*keyLog{}
	for _, k := range keys {
		byName[k.name] = k
	}
	for i := range f.ops {
		w := &f.ops[i]
		since, known := queued[w]
		if !known || w.Set == nil {
			continue
		}
		until := w.Return
		if w.Outcome == TimedOut {
			until = min(until, r.waits(w))
		}
		if from, free := stalledSince(byName, r, w, since, until); free > 0 {
			f.add(Prompt, w.name(), "the %d keys that sets waited for were free since %.6fs, but none was granted: %v", free, float64(from)/1e9, w)
		}
	}
}

// stalledSince returns from when, between since and until, all keys that w can have waited for
// stayed free for too long, and their number; 0 if that never happened.
func stalledSince(byName map[string]*keyLog, r *Rules, w *Op, since, until int64) (from int64, free int) {
	from = since
	for due := r.by(from, 0); due < until; due = r.by(from, 0) {
		last := from
		keys := waitedFor(byName, w, since, from)
		for _, k := range keys {
			if k.shared || k.closed.overlap(last, due) {
				return 0, 0
			}
			from = max(from, k.freeUntilAfter(due))
		}
		if from == last {
			return from, len(keys)
		}
	}
	return 0, 0
}

// waitedFor are the keys of w, and those of the sets that may have come before it was
// queued at since, and still wait at a time, for one of these keys; and so on.
func waitedFor(byName map[string]*keyLog, w *Op, since, at int64) (keys []*keyLog) {
	names := slices.Clone(w.Set)
	for i := 0; i < len(names); i++ {
		k := byName[names[i]]
		keys = append(keys, k)
		k.reservers.each(since, at, func(set *Op) {
			for _, name := range set.Set {
				if !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		})
	}
	return keys
}

// freeUntilAfter is from when on the key was surely free until a grant that was
// answered after at, or for good.
func (k *keyLog) freeUntilAfter(at int64) int64 {
	next := len(k.holds)
	for next > 0 && k.holds[next-1].grant.Return > at {
		next--
	}
	return k.free[next]
}
