package history

import (
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
)

// state is a key during the search. An expired lease keeps holding until a request shows that
// it has ended.
type state struct {
	grants int   // how many there have been: the holder has the last of them
	held   bool  // by that one
	done   bool  // which has released it with a delay
	now    int64 // no earlier than this, judging by what came before
	end    int64 // the holder's lease is not over before
	over   int64 // and surely is from then on, in calm
}

// model explains the answers about one key. The grants of a key have an order,
// that of their tokens, and only answered requests take part: so there is
// little to search, and nothing that is done early forbids anything later.
func (k *keyLog) model(r *Rules) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(s, input, _ any) (bool, any) {
			next, ok := k.step(r, s.(state), input.(*Op))
			return ok, next
		},
		DescribeOperation: func(input, _ any) string { return input.(*Op).String() },
		DescribeState:     func(s any) string { return fmt.Sprintf("%+v", s) },
	}
}

// step reports whether o can have got its answer in s, and the state after it.
func (k *keyLog) step(r *Rules, s state, o *Op) (state, bool) {
	if s.now > o.Return {
		return s, false
	}
	mine := k.isHolder(s, o)
	switch o.Outcome {
	case Granted:
		return k.grant(r, s, o)
	case Released:
		ok := mine && !s.mustBeOver(o, r.unnoticed(s.over))
		s.now = max(s.now, o.Call)
		if ok && o.releasesLater() {
			later := &k.holds[s.grants-1].later
			s.done, s.end, s.over = true, later.extend(s.end, o), later.over
		} else {
			s.held = false
		}
		return s, ok
	case Kept:
		ok := mine && !s.done && !s.mustBeOver(o, s.over)
		s.now = max(s.now, o.Call)
		s.end = max(s.end, s.now+r.least(o.lease()))
		s.over = max(s.over, r.by(o.Return, o.lease()))
		return s, ok
	case Found:
		ok := mine && !s.done && !s.mustBeOver(o, s.over)
		s.now = max(s.now, o.Call)
		return s, ok
	case NotHeld:
		if !mine || o.Set == nil && k.holds[s.grants-1].grant.Set != nil { // one key of a set
			return s, true
		}
		end := k.mayEnd(s)
		if o.Kind == Release && !o.releasesLater() {
			s.held = false
			s.now = max(s.now, o.Call, end)
		}
		return s, end <= o.Return || k.holds[s.grants-1].later.mayExplain(o)
	case TimedOut:
		return s, s.held && !s.mustBeOver(o, s.over)
	case Inspected:
		return k.inspect(s, o)
	}
	panic(fmt.Sprintf("BUG: %v takes part in the search", o))
}

// isHolder reports whether o names the token that holds the key.
func (k *keyLog) isHolder(s state, o *Op) bool {
	place, known := k.place[o.Token]
	return known && s.held && place == s.grants-1
}

// mayEnd is from when on the holder's grant may be over.
func (k *keyLog) mayEnd(s state) int64 { return min(s.end, k.holds[s.grants-1].freed) }

// mustBeOver reports whether o can only have taken effect after end.
func (s *state) mustBeOver(o *Op, end int64) bool { return max(s.now, o.Call) > end }

func (k *keyLog) grant(r *Rules, s state, o *Op) (state, bool) {
	if k.place[o.Token] != s.grants {
		return s, false
	}
	at := max(s.now, o.Call)
	if s.held {
		end := k.mayEnd(s)
		if end > o.Return || k.holds[s.grants-1].released {
			return s, false
		}
		at = max(at, end)
	}
	return state{
		grants: s.grants + 1,
		held:   true,
		now:    at,
		end:    at + r.least(o.lease()),
		over:   k.holds[s.grants].over,
	}, true
}

// droppable reports whether o changes nothing and is right in any order, so the search can
// skip it; otherwise it would try every order of a crowd that timed out. That holds for Busy,
// for NotHeld with an unknown or ended token, and for a time-out if the key was surely held or
// granted meanwhile, may have been held by an unanswered acquire or reserved for a set, if it met
// a waiting period, or if its client cancelled it. An inspect that finds a holder is like a time-out, but needs a real one.
// A token that only a request by holder ID has shown is left to brokenPromises.
func (k *keyLog) droppable(o *Op) bool {
	switch o.Outcome {
	case Busy, Mismatched, Superseded, Conflict:
		return true
	case Released, Kept, Found:
		_, known := k.place[o.Token]
		return !known && o.Holder != ""
	case NotHeld:
		i, known := k.place[o.Token]
		return !known || k.holds[i].gone < o.Call
	case TimedOut:
		return o.cancelled() <= o.Return || k.closed.overlap(o.Call, o.Return) || k.sure.overlap(o.Call, o.Return) ||
			k.reservers.overlap(o) || k.grantedWithin(o.Call, o.Return)
	case Inspected:
		return o.Holders > 0 && (k.ghosts.overlap(o.Call, o.Return) || k.sure.overlap(o.Call, o.Return))
	}
	return false
}

// searched is what takes part in the search.
func (k *keyLog) searched() []porcupine.Operation {
	var ops []*Op
	for _, o := range k.ops {
		// A set that timed out needs one key for it, which may be another.
		if alone := o.takes() == 1 || o.Outcome != TimedOut; alone && !k.droppable(o) {
			ops = append(ops, o)
		}
	}
	return withoutImplied(ops)
}

// withoutImplied turns ops, which are sorted by call, into the input of the search. Inspects and
// time-outs observe whether a key is held. One of them is left out if another observed the same, was
// called no earlier and returned no later: right after that other one, it is correct and changes nothing.
// This spares the search most subsets of a crowd that a stall answered at once. It does not help with
// a crowd whose answers arrived one by one, in the order of the calls.
func withoutImplied(ops []*Op) (searched []porcupine.Operation) {
	type observation struct {
		key  string
		held bool
	}
	firstReturn := map[observation]int64{} // the earliest among the kept requests that follow in ops
	for _, o := range slices.Backward(ops) {
		if o.Set == nil && (o.Outcome == Inspected || o.Outcome == TimedOut) {
			seen := observation{o.Key, o.Outcome == TimedOut || o.Holders > 0}
			if at, ok := firstReturn[seen]; ok && at <= o.Return {
				continue
			}
			firstReturn[seen] = o.Return
		}
		searched = append(searched, operation(o))
	}
	slices.Reverse(searched)
	return searched
}

func operation(o *Op) porcupine.Operation {
	return porcupine.Operation{ClientId: o.Client, Input: o, Call: o.Call, Output: o.Outcome, Return: o.Return}
}

// unexplained returns the first answer that has no place in the longest order
// that can be found, nil if the search for that is cut short.
func unexplained(m porcupine.Model, ops []porcupine.Operation, r *Rules) *Op {
	result, info := porcupine.CheckOperationsVerbose(m, ops, r.Search)
	if result != porcupine.Illegal {
		return nil
	}
	var longest []int
	for _, order := range info.PartialLinearizations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	slices.Sort(longest)
	var first *Op
	for i := range ops {
		o := ops[i].Input.(*Op)
		if _, placed := slices.BinarySearch(longest, i); !placed && (first == nil || o.Return < first.Return) {
			first = o
		}
	}
	return first
}
