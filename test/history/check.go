package history

import (
	"fmt"
	"iter"

	"github.com/anishathalye/porcupine"
)

// Verdict is what became of a history under judgement.
type Verdict uint8

const (
	// Explained: every answer can have been right.
	Explained Verdict = iota
	// Violated: no server that keeps its promises can have answered so.
	Violated
	// Inconclusive: the search for an explanation did not end in time. That is
	// no pass.
	Inconclusive
)

// String returns "explained", "violated" or "inconclusive".
func (v Verdict) String() string {
	return [...]string{"explained", "violated", "inconclusive"}[v]
}

// The checks, each a promise.
const (
	Answers      = "answers"          // each answer is possible by itself
	InTime       = "in time"          // in calm, every request is answered when its wait is over at the latest
	Tokens       = "tokens"           // tokens rise, over all keys
	Tenures      = "mutual exclusion" // a grant ends before the next one of its key begins
	Fair         = "fair"             // nobody overtakes a waiter that is known to be queued
	Prompt       = "prompt"           // in calm, a key that is free and wanted is granted at once
	Linearizable = "linearizable"     // some order of all requests explains their answers
)

// Checks are the names of all checks: the cheap ones, then the search.
var Checks = []string{Answers, InTime, Tokens, Tenures, Fair, Prompt, Linearizable}

// maxFindings limits the findings that one check reports: for a server that is
// wrong all the time, the first few are enough.
const maxFindings = 20

// maxJoined limits how many keys connected by key sets are searched together: the
// state space is the product of those of the keys.
const maxJoined = 8

// Finding is a verdict and, unless all is well, its reason.
type Finding struct {
	Verdict Verdict
	Check   string
	Key     string // that it is about, if it is about one
	Why     string
	Ops     []int // that show it, by their places in the history
}

// Check judges a history: first by the cheap checks, then, key by key, by the
// search. It returns the first violation, or else the last key without verdict.
// It neither changes nor keeps ops.
func Check(ops []Op, r Rules) Finding {
	keys := byKey(ops, &r)
	if found := cheap(ops, keys, &r); len(found) > 0 {
		return found[0]
	}
	var undecided Finding
	for f := range search(ops, keys, &r) {
		if f.Verdict == Violated {
			return f
		}
		undecided = f
	}
	return undecided
}

// Cheap judges a history by everything but the search, and returns what each
// check finds, up to a limit. It takes little more time than sorting. It neither
// changes nor keeps ops.
func Cheap(ops []Op, r Rules) []Finding { return cheap(ops, byKey(ops, &r), &r) }

func cheap(ops []Op, keys []*keyLog, r *Rules) []Finding {
	f := &findings{ops: ops, of: map[string]int{}}
	for i := range ops {
		f.oddAnswer(&ops[i], r)
		f.late(&ops[i], r)
	}
	f.tokensOutOfOrder()
	queued := queuedSince(ops)
	for _, k := range keys {
		k.tenuresOverlap(f, r)
		k.unfair(f, r, queued)
		k.idle(f, r)
	}
	f.standStill(keys, r, queued)
	return f.list
}

// Search looks, key by key, and for keys together that sets have joined (as long
// as they are not too many), for an order that explains the answers, and returns
// the keys for which there is none, and those on which the search was cut short,
// up to a limit of both together. One key is searched at a time, so that it takes
// one core. It neither changes nor keeps ops.
func Search(ops []Op, r Rules) []Finding {
	var list []Finding
	for f := range search(ops, byKey(ops, &r), &r) {
		if list = append(list, f); len(list) == maxFindings {
			break
		}
	}
	return list
}

func search(ops []Op, keys []*keyLog, r *Rules) iter.Seq[Finding] {
	return func(yield func(Finding) bool) {
		for _, g := range joined(keys) {
			found := Finding{Check: Linearizable, Key: g.name()}
			searched, model := g.searched(), g.model(r)
			switch porcupine.CheckOperationsTimeout(model, searched, r.Search) {
			case porcupine.Ok:
				continue
			case porcupine.Illegal:
				found.Verdict = Violated
				found.Why = fmt.Sprintf("no order of %d answered requests explains their answers", len(searched))
				if o := unexplained(model, searched, r); o != nil {
					found.Why += fmt.Sprintf("; cannot linearize %v", o)
					found.Ops = []int{placeOf(ops, o)}
				}
			case porcupine.Unknown:
				found.Verdict = Inconclusive
				found.Why = fmt.Sprintf("no verdict on %d requests within %v", len(searched), r.Search)
			}
			if !yield(found) {
				return
			}
		}
	}
}

// findings collects what the checks find, the first few of each.
type findings struct {
	ops  []Op
	list []Finding
	of   map[string]int // how many of each check
}

// add takes a violation; the requests among args are those that show it.
func (f *findings) add(check, key, format string, args ...any) {
	if f.of[check]++; f.of[check] > maxFindings {
		return
	}
	found := Finding{Verdict: Violated, Check: check, Key: key, Why: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if o, ok := arg.(*Op); ok {
			found.Ops = append(found.Ops, placeOf(f.ops, o))
		}
	}
	f.list = append(f.list, found)
}

// placeOf returns where o is in ops. It looks at each, and is only for findings.
func placeOf(ops []Op, o *Op) int {
	for i := range ops {
		if &ops[i] == o {
			return i
		}
	}
	panic(fmt.Sprintf("BUG: no request of this history: %v", o))
}
