package consensus

import "fmt"

// logState says whose entries are effective, and the log time, after some slot. It
// depends only on the chosen values.
type logState struct {
	leaderBallot Ballot  // of the last effective LeaderStart
	now          LogTime // log time
}

// apply advances over the next entry and reports whether it is effective.
//
// A LeaderStart must be above the leader ballot, and any other entry exactly at it: an
// old leader's unchosen value can be recovered later, with or without its LeaderStart.
func (r *logState) apply(e *Entry) bool {
	switch e.Kind {
	case KindLeaderStart, KindLeaderStartWithList:
		if !r.leaderBallot.Less(e.Origin) {
			return false
		}
		r.leaderBallot = e.Origin
	case KindCommands, KindReplace:
		if e.Origin != r.leaderBallot {
			return false
		}
	default:
		panic(fmt.Sprintf("BUG: entry %d is of unknown kind %d", e.Slot, e.Kind))
	}
	r.now = max(r.now, e.Stamp)
	return true
}

// clock is log time during one leader term: base plus the monotonic time since.
type clock struct {
	base  LogTime
	since MonotonicTime // when log time was base
}

func (k clock) at(m MonotonicTime) LogTime {
	if m < k.since {
		panic(fmt.Sprintf("BUG: log time asked for at %d, the leader term began at %d", m, k.since))
	}
	return k.base + LogTime(m-k.since)
}

// when returns the earliest time for which at gives s or more.
func (k clock) when(s LogTime) MonotonicTime {
	if s <= k.base {
		return k.since
	}
	return k.since + MonotonicTime(s-k.base)
}

// minElapsed returns the least time that another clock can have measured while this
// node's measured d, if each may be off by ppm parts per million: d·(1-ρ)/(1+ρ).
func minElapsed(d MonotonicTime, ppm uint32) MonotonicTime {
	const million = 1_000_000
	return d / (million + MonotonicTime(ppm)) * (million - MonotonicTime(ppm))
}
