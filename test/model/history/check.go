package history

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
)

// Verdict is the result of checking a history.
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
	Exclusion    = "mutual exclusion" // a key never has more holders than their limits allow
	Fair         = "fair"             // no acquire overtakes a waiter that is known to be queued
	Prompt       = "prompt"           // in calm, a key that is free and wanted is granted at once
	Linearizable = "linearizable"     // some order of all requests explains their answers
)

// Checks are the names of all checks: the cheap ones, then the search.
var Checks = []string{Answers, InTime, Tokens, Exclusion, Fair, Prompt, Linearizable}

// maxFindings limits the findings that one check reports: for a server that is
// wrong all the time, the first few are enough.
const maxFindings = 20

// maxJoined limits how many keys connected by key sets are searched together: the
// state space is the product of those of the keys.
const maxJoined = 8

// maxSearched limits the requests of one search. Its memory grows with their square,
// to more than a gigabyte here.
const maxSearched = 100_000

// Finding is a verdict and, unless all is well, its reason.
type Finding struct {
	Verdict Verdict
	Check   string
	Key     string // that it is about, if it is about one
	At      int64  // when a violation became visible
	Summary string // of a violation, without the details in Why
	Why     string
	Ops     []int // that show it, by their places in the history
}

// Check judges a history: first by the cheap checks, then, key by key, by the
// search. It returns the first violation, or else the last key without verdict.
// It neither changes nor keeps ops.
func Check(ops []Op, r Rules) Finding {
	ops = link(ops, &r)
	keys := byKey(ops, &r)
	if found := cheap(ops, keys, &r); len(found) > 0 {
		return found[0]
	}
	var undecided Finding
	for _, g := range joined(keys) {
		switch f := g.search(ops, &r); f.Verdict {
		case Violated:
			return f
		case Inconclusive:
			undecided = f
		}
	}
	return undecided
}

// Cheap judges a history by everything but the search, and returns what each
// check finds first in time. It takes little more time than sorting. It neither
// changes nor keeps ops.
func Cheap(ops []Op, r Rules) []Finding {
	ops = link(ops, &r)
	return cheap(ops, byKey(ops, &r), &r)
}

func cheap(ops []Op, keys []*keyLog, r *Rules) []Finding {
	f := &findings{ops: ops, keys: keys, drafts: map[string][]draft{}}
	stamps := newStampLog(ops)
	for i := range ops {
		f.timeGoesBack(&ops[i], stamps)
		f.implausibleAnswer(&ops[i], r)
		f.implausibleForJob(&ops[i])
		f.late(&ops[i], r)
	}
	f.tokensOutOfOrder()
	queued := queuedSince(ops)
	for _, k := range keys {
		exclusion, promptness := k.holdsOverlap, k.idle
		if k.shared {
			exclusion, promptness = k.overfull, k.needlessWait
		}
		k.partOfSet(f)
		k.miscounted(f, r)
		exclusion(f, r)
		k.brokenPromises(f, r, queued)
		k.unfair(f, r, queued)
		promptness(f, r)
	}
	f.deadlock(keys, r, queued)
	return f.list()
}

// Search checks each key, or group of connected keys, for linearizability. It returns a
// limited number of violations, earliest first, and of searches that timed out. It uses one
// core, and neither changes nor keeps ops.
func Search(ops []Op, r Rules) []Finding {
	ops = link(ops, &r)
	groups := joined(byKey(ops, &r))
	slices.SortStableFunc(groups, func(a, b *group) int { return cmp.Compare(a.firstCall(), b.firstCall()) })
	var violated, undecided []Finding
	earliest := int64(Never)
	for _, g := range groups {
		if len(undecided) == maxFindings || len(violated) >= maxFindings && g.firstCall() >= earliest {
			break
		}
		switch f := g.search(ops, &r); f.Verdict {
		case Violated:
			violated, earliest = append(violated, f), min(earliest, f.At)
		case Inconclusive:
			undecided = append(undecided, f)
		}
	}
	slices.SortStableFunc(violated, func(a, b Finding) int { return cmp.Compare(a.At, b.At) })
	list := append(violated, undecided...)
	return list[:min(len(list), maxFindings)]
}

func (g *group) search(ops []Op, r *Rules) Finding {
	found := Finding{Verdict: Inconclusive, Check: Linearizable, Key: g.name()}
	searched, model := g.searched(), g.model(r)
	if len(searched) > maxSearched {
		found.Why = fmt.Sprintf("%d requests are too many to search; move to a new key before %d", len(searched), maxSearched)
		return found
	}
	switch porcupine.CheckOperationsTimeout(model, searched, r.Search) {
	case porcupine.Ok:
		return Finding{}
	case porcupine.Unknown:
		found.Why = fmt.Sprintf("no verdict on %d requests within %v", len(searched), r.Search)
		return found
	}
	found.Verdict, found.At = Violated, searched[len(searched)-1].Return
	found.Summary = "The answers about a key contradict each other"
	found.Why = fmt.Sprintf("no order of %d answered requests explains their answers", len(searched))
	if o := unexplained(model, searched, r); o != nil {
		found.Why += fmt.Sprintf("; cannot linearize %v", o)
		found.At, found.Summary, found.Ops = o.Return, unexplainable[o.Outcome], []int{placeOf(ops, o)}
	}
	for _, k := range g.keys {
		found.At = max(found.At, k.disorder)
	}
	return found
}
