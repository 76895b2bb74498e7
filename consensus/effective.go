package consensus

import "iter"

// Effective yields the entries that the state machine would be given if the whole log were chosen,
// each with its log time. It is for programs that examine a store without running a Core.
func (r *Recovered) Effective() iter.Seq2[LogTime, *Entry] {
	return func(yield func(LogTime, *Entry) bool) {
		var state logState
		if s := r.Snapshot; s != nil {
			state = logState{leaderBallot: s.LeaderBallot, now: s.Now}
		}
		for i := range r.Entries {
			if e := &r.Entries[i]; state.apply(e) && !yield(state.now, e) {
				return
			}
		}
	}
}
