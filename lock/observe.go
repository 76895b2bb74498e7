package lock

import "slices"

// observers is who learns, on this node, what the table does. None of it is replicated.
type observers struct {
	sink     Sink    // during Apply
	outcome  Outcome // reused for each call of sink
	stats    Stats
	untimed  bool                  // see MeasureTimes
	watchers map[string][]*watcher // by key
	onChange func(key []byte)      // see OnChange
}

// Stats counts what this process has applied, a replayed log included.
type Stats struct {
	// Grants cannot be read from the tokens, which skip ahead at a new store, a restart, a floor or a recovery.
	Grants uint64

	// Positions in queues that were kept for detached waiters, and what became of them. A
	// waiter for several keys has a position at each.
	PositionsKept, PositionsResumed, PositionsGivenUp uint64

	Waited Histogram // for each grant; 0 if it was made at once
	Held   Histogram // by each grant that has ended
}

// HistogramBounds are the inclusive upper bounds of a Histogram's buckets.
var HistogramBounds = [...]Time{
	millisecond, 5 * millisecond, 10 * millisecond, 50 * millisecond, 100 * millisecond, 500 * millisecond,
	second, 5 * second, 10 * second, 30 * second, 60 * second, 300 * second, 600 * second, 1800 * second, 3600 * second, 6 * 3600 * second,
}

// Histogram counts spans of log time.
type Histogram struct {
	Counts  [len(HistogramBounds) + 1]uint64 // not cumulative; the last has no bound
	Seconds float64                          // their sum
}

func (h *Histogram) add(span Time) {
	i := 0
	for i < len(HistogramBounds) && span > HistogramBounds[i] {
		i++
	}
	h.Counts[i]++
	if span > 0 { // most grants are made at once
		h.Seconds += float64(span) / float64(second)
	}
}

// Stats returns the counts so far.
func (t *Table) Stats() Stats { return t.observers.stats }

// MeasureTimes says whether the next entries count in Waited and Held. At first they do.
func (t *Table) MeasureTimes(on bool) { t.observers.untimed = !on }

// Change says that a watched key has gained or lost a holder.
type Change struct {
	Holder LockInfo  // its Holders includes itself
	Ended  EndReason // 0 for a new holder
	At     Time
	Reset  bool // no holder is named: a snapshot has replaced the table, so list them again
}

type watcher struct{ notify func(Change) }

// Watch has f called for each change of the holders of key, until cancel is called.
// f runs in the middle of Apply, and must call neither the table nor cancel.
func (t *Table) Watch(key string, f func(Change)) (cancel func()) {
	watchers, w := t.observers.watchers, &watcher{f}
	watchers[key] = append(watchers[key], w)
	return func() {
		watchers[key] = slices.DeleteFunc(watchers[key], func(other *watcher) bool { return other == w })
		if len(watchers[key]) == 0 {
			delete(watchers, key)
		}
	}
}

// Inherit takes over the watchers and Stats of the table that t, just restored, replaces.
func (t *Table) Inherit(old *Table) {
	t.observers = old.observers
	//tidy:unordered watchers know nothing of each other
	for _, watchers := range t.observers.watchers {
		for _, w := range watchers {
			w.notify(Change{At: t.now, Reset: true})
		}
	}
}

func (t *Table) watched() bool { return len(t.observers.watchers) > 0 || t.observers.onChange != nil }

func (t *Table) notifyWatchers(id grantID, keys []keyID, ended EndReason) {
	t.reportChange(keys)
	for _, key := range keys {
		if watchers := t.observers.watchers[string(t.keys.Bytes(key))]; len(watchers) > 0 {
			change := Change{Holder: t.describe(key, id), Ended: ended, At: t.now}
			for _, w := range watchers {
				w.notify(change)
			}
		}
	}
}
