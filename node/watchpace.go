package node

import "ticketing/consensus"

// watchQueue has the ready watches whose clients have seen an earlier state, and paces their answers. A watcher asks
// again at once, so a crowd that watches a busy key would otherwise take all of an I/O loop, and starve other callers.
//
// It is a token bucket that holds two answers for each watch. So a rare hand-off goes out at full speed, also if
// the key is free in between. Keys take turns, so a busy one does not hold up the others.
type watchQueue struct {
	byKey map[string]*watchList
	turns []string // has each key of byKey once

	credit   consensus.MonotonicTime // each answer takes watchGap
	filledAt consensus.MonotonicTime
}

// of returns the list of a key.
func (q *watchQueue) of(key string) *watchList {
	if q.byKey[key] == nil {
		q.byKey[key] = new(watchList)
		q.turns = append(q.turns, key)
	}
	return q.byKey[key]
}

// front returns the watch whose turn it is, or nil. It forgets the keys that it finds without one.
func (q *watchQueue) front() *watch {
	for ; len(q.turns) > 0; q.turns = q.turns[1:] {
		if w := q.byKey[q.turns[0]].front(); w != nil {
			return w
		}
		delete(q.byKey, q.turns[0])
	}
	return nil
}

// fill adds the credit that has been earned. It takes none away, since the count falls while a crowd is answered.
func (q *watchQueue) fill(now consensus.MonotonicTime, watches int) {
	most := 2 * consensus.MonotonicTime(watches+watchesPerRound) * watchGap
	q.credit = max(q.credit, min(q.credit+now-q.filledAt, most))
	q.filledAt = now
}

// spend pays for the answer to front, and passes the turn on. It reports false if there is no credit.
func (q *watchQueue) spend() bool {
	if q.credit < watchGap {
		return false
	}
	q.credit -= watchGap
	if len(q.turns) > 1 {
		q.turns = append(q.turns[1:], q.turns[0])
	}
	return true
}

// sliceAt returns when there is credit for a round's answers, which may be in the past.
func (q *watchQueue) sliceAt() consensus.MonotonicTime {
	return q.filledAt + max(watchesPerRound*watchGap-q.credit, 0)
}
