package node

import "ticketing/consensus"

// watchQueue has the ready watches whose clients have seen an earlier state, and paces their answers. A watcher asks
// again at once, so a crowd that watches a busy key would otherwise take all of an I/O loop, and starve other callers.
//
// It is a token bucket that holds two answers for each watch. So a rare hand-off goes out at full speed, also if
// the key is free in between. Keys take turns, so a busy one does not hold up the others.
type watchQueue struct {
	byKey map[string]*watchList
	// Each key of byKey is once in turns, or else in stalled: its first watch needs a later entry than applied.
	turns, stalled []string
	applied        consensus.Slot

	credit   consensus.MonotonicTime // each answer takes watchGap
	size     consensus.MonotonicTime // of the bucket
	filledAt consensus.MonotonicTime
}

func newWatchQueue() watchQueue { return watchQueue{byKey: map[string]*watchList{}} }

// of returns the list of a key.
func (q *watchQueue) of(key string) *watchList {
	if q.byKey[key] == nil {
		q.byKey[key] = new(watchList)
		q.turns = append(q.turns, key)
	}
	return q.byKey[key]
}

// front returns the answerable watch whose turn it is, or nil. It forgets the keys that it finds without a watch.
func (q *watchQueue) front(applied consensus.Slot) *watch {
	if applied != q.applied {
		q.turns, q.stalled, q.applied = append(q.turns, q.stalled...), nil, applied
	}
	for ; len(q.turns) > 0; q.turns = q.turns[1:] {
		switch w := q.byKey[q.turns[0]].front(); {
		case w == nil:
			delete(q.byKey, q.turns[0])
		case w.isAnswerable(applied):
			return w
		default:
			q.stalled = append(q.stalled, q.turns[0])
		}
	}
	return nil
}

func (q *watchQueue) isEmpty(applied consensus.Slot) bool {
	return q.front(applied) == nil && len(q.stalled) == 0
}

// fill adds the credit that has been earned. A new watch brings its own, or a hand-off just after a change of leader
// would be slow. The bucket shrinks only when it is full, since the count falls while a crowd is answered.
func (q *watchQueue) fill(now consensus.MonotonicTime, watches int) {
	q.credit, q.filledAt = min(q.credit+now-q.filledAt, q.size), now
	if size := 2 * consensus.MonotonicTime(watches+watchesPerRound) * watchGap; size > q.size || q.credit == q.size {
		q.credit, q.size = q.credit+size-q.size, size
	}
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
