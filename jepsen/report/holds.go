package report

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// hold is the time in which a client could rely on a key: from the arrival of the grant
// until it sent the release, or until the earliest moment that the lease could expire.
type hold struct {
	key      string
	grant    *record.Op
	expires  int64
	released int64 // history.Never if it was not
	// overlaps are the times in which another client could rely on the key too.
	overlaps []history.Interval
	rival    *hold // that still held the key when this one was granted
}

func (h *hold) span() history.Interval {
	return history.Interval{From: h.grant.Return, Until: max(h.grant.Return, min(h.expires, h.released, cmp.Or(h.grant.ValidUntil, history.Never)))}
}

// holdsOf returns the holds of each key, by time.
func holdsOf(r *record.Run) map[string][]*hold {
	byKey := map[string][]*hold{}
	byToken := map[uint64][]*hold{}
	add := func(o *record.Op) {
		for _, key := range o.HeldKeys() {
			h := &hold{key: key, grant: o, expires: o.Call + lease(o), released: history.Never}
			byKey[key] = append(byKey[key], h)
			byToken[o.Token] = append(byToken[o.Token], h)
		}
	}
	for i := range r.Ops {
		if o := &r.Ops[i]; o.Outcome == history.Granted {
			add(o)
		}
	}
	for i := range r.Ops {
		if o := &r.Ops[i]; o.Got != nil && byToken[o.Token] == nil { // only its holder ID has shown this grant
			add(o)
		}
	}
	for i := range r.Ops {
		holds := byToken[r.Ops[i].Token]
		for _, h := range holds[:min(len(holds), holdsPerTokenMost)] {
			h.follow(&r.Ops[i])
		}
	}
	endSuperseded(r, byToken)
	endReplaced(byToken)
	startLeasesInTurn(byToken)
	// Only the checks know how far clocks drifted and whether a disconnect releases.
	outcome, _ := record.Outcome(r.Verdicts)
	for _, holds := range byKey {
		slices.SortStableFunc(holds, func(a, b *hold) int { return cmp.Compare(a.grant.Return, b.grant.Return) })
		if outcome == record.Violated {
			findOverlaps(holds)
		}
	}
	return byKey
}

// lease is the shortest time that the lease which o asks for can last, or the one that its receipt tells of.
func lease(o *record.Op) int64 {
	length := max(o.LeaseTime(), time.Duration(o.RemainingMillis)*time.Millisecond)
	return int64(float64(length) / (1 + clockDrift))
}

// follow applies a request that names the token of h.
func (h *hold) follow(o *record.Op) {
	switch {
	case o.Return < h.grant.Call || !o.NamesKeysOf(h.grant):
	case o.Outcome == history.Kept:
		h.expires = max(h.expires, o.Call+lease(o))
	case o.Outcome == history.NotHeld && o.Call < h.grant.Return: // a guessed token
	case o.Kind == history.Release && o.Outcome != history.Moved && o.Outcome != history.Mismatched:
		h.released = min(h.released, o.Call)
	}
}

// endSuperseded ends the holds whose request was withdrawn or repeated, unless their grant is pinned.
func endSuperseded(r *record.Run, byToken map[uint64][]*hold) {
	byRequest := map[uint64][]*hold{}
	for _, holds := range byToken {
		for _, h := range holds {
			if number := h.grant.Request; number != 0 && !h.grant.Pinned {
				byRequest[number] = append(byRequest[number], h)
			}
		}
	}
	for i := range r.Ops {
		o := &r.Ops[i]
		for _, h := range byRequest[o.Request] {
			if o.Kind == history.Withdraw || o.Try > h.grant.Try {
				h.released = min(h.released, o.Call)
			}
		}
	}
}

// endReplaced ends a hold with a holder ID where the next one of that ID and key takes over. They are one holder, and no overlap.
func endReplaced(byToken map[uint64][]*hold) {
	type holderAtKey struct{ secretName, id, key string }
	latest := map[holderAtKey]*hold{}
	for _, token := range slices.Sorted(maps.Keys(byToken)) {
		for _, h := range byToken[token] {
			if h.grant.Holder == "" {
				continue
			}
			holder := holderAtKey{h.grant.SecretName, h.grant.Holder, h.key}
			if earlier := latest[holder]; earlier != nil {
				earlier.released = min(earlier.released, h.grant.Call)
			}
			latest[holder] = h
		}
	}
}

// startLeasesInTurn accounts for queueing: a lease starts no earlier than the one with
// the token before it, nor before its keys are free. A bound that the grant's arrival
// contradicts is a violation, and says nothing about the start.
func startLeasesInTurn(byToken map[uint64][]*hold) {
	var previous int64
	free := map[string]int64{}
	for _, token := range slices.Sorted(maps.Keys(byToken)) {
		for _, h := range byToken[token] {
			start := h.grant.Call
			if previous <= h.grant.Return {
				start = max(start, previous)
			}
			for _, key := range h.grant.HeldKeys() {
				if free[key] <= h.grant.Return {
					start = max(start, free[key])
				}
			}
			h.expires, previous = max(h.expires, start+lease(h.grant)), start
		}
		for _, h := range byToken[token] {
			if h.grant.Exclusive() {
				free[h.key] = min(h.expires, h.released)
			}
		}
	}
}

// findOverlaps marks the holds that overlap although one of them is exclusive.
func findOverlaps(holds []*hold) {
	var longest, longestExclusive *hold
	for _, h := range holds {
		if h.grant.Exclusive() {
			h.markOverlap(longest)
			longestExclusive = h.longerOf(longestExclusive)
		} else {
			h.markOverlap(longestExclusive)
		}
		longest = h.longerOf(longest)
	}
}

func (h *hold) markOverlap(earlier *hold) {
	if earlier == nil {
		return
	}
	both := h.span()
	if both.Until = min(both.Until, earlier.span().Until); both.From < both.Until {
		h.rival, h.overlaps = earlier, append(h.overlaps, both)
		if len(earlier.overlaps) < overlapsMost {
			earlier.overlaps = append(earlier.overlaps, both)
		}
	}
}

func (h *hold) longerOf(earlier *hold) *hold {
	if earlier == nil || h.span().Until > earlier.span().Until {
		return h
	}
	return earlier
}
