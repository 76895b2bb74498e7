package history_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

// twice is calm from 10 s to 20 s, and from 30 s to 40 s.
var twice = history.Rules{
	Calm:  []history.Interval{{From: 10 * historytest.Second, Until: 20 * historytest.Second}, {From: 30 * historytest.Second, Until: 40 * historytest.Second}},
	Slack: 100 * time.Millisecond,
}

const (
	late   = "took too long"
	never  = "did not come in time"
	idle   = "not granted at once"
	vainly = "not granted to"
)

func TestLeasesEndWhereTheyFitIntoACalmTime(t *testing.T) {
	ok, no := explained(t), refused(t)
	ok("a lease from before, still held just before it is over", twice, `
		1.0 1.1 1 k A/0/5 = A 10
		15.0 15.1 2 k A/0/5 = T`)
	no("and just after", twice, search, `
		1.0 1.1 1 k A/0/5 = A 10
		15.11 15.2 2 k A/0/5 = T`)
	ok("too long for what is left of the first, the second counts", twice, `
		14.0 14.1 1 k A/0/6 = A 10
		36.0 36.1 2 k A/0/5 = T`)
	no("which is long enough", twice, search, `
		14.0 14.1 1 k A/0/6 = A 10
		36.11 36.2 2 k A/0/5 = T`)
	ok("too long for both", twice, `
		1.0 1.1 1 k A/0/10 = A 10
		39.0 39.1 2 k A/0/5 = T
		45.0 45.1 1 k R/10 = R`)
	no("it fits exactly, and what is over stays over", twice, search, `
		14.8 14.9 1 k A/0/5 = A 10
		25.0 25.1 2 k A/0/5 = T`)
	ok("it is too long by a little", twice, `
		14.82 14.91 1 k A/0/5 = A 10
		25.0 25.1 2 k A/0/5 = T`)
	no("a keep in the first calm, over in it", twice, search, `
		10.0 10.1 1 k A/0/2 = A 10
		11.0 11.1 1 k K/10/3 = K
		14.21 14.3 1 k R/10 = R`)
	ok("a keep after which it is too long", twice, `
		10.0 10.1 1 k A/0/2 = A 10
		11.0 11.1 1 k K/10/9 = K
		30.5 30.6 1 k R/10 = R`)
	no("in single mode the sweep must fit too, and does", history.Rules{TakeOverExpired: true, Calm: twice.Calm, Slack: twice.Slack}, search, `
		10.0 10.1 1 k A/0/2 = A 10
		17.31 17.4 1 k R/10 = R`)
	ok("and does not", history.Rules{TakeOverExpired: true, Calm: twice.Calm, Slack: twice.Slack}, `
		12.8 12.9 1 k A/0/2 = A 10
		25.0 25.1 1 k R/10 = R`)
	ok("an unanswered acquire may hold the key until it is surely over", twice, `
		1.0 2.0 1 k A/3/5 = ?
		18.1 18.2 2 k A/0/5 = T`)
	no("and not after", twice, search, `
		1.0 2.0 1 k A/3/5 = ?
		18.21 18.3 2 k A/0/5 = T`)
}

func TestAnswersComeInCalm(t *testing.T) {
	ok, no := explained(t), refused(t)
	ok("in time", twice, `
		12.0 12.1 1 k R/10 = N`)
	no("too late", twice, late, `
		12.0 12.11 1 k R/10 = N`)
	ok("asked in calm, due after it", twice, `
		19.91 29.0 1 k R/10 = N`)
	no("due at its last instant", twice, late, `
		19.9 29.0 1 k R/10 = N`)
	no("due in the next", twice, late, `
		19.91 30.11 1 k R/10 = N`)
	no("asked before, and calm is long enough", twice, late, `
		5.0 10.11 1 k R/10 = N`)
	no("given up in vain", twice, never, `
		12.0 12.11 1 k R/10 = ?`)
	ok("asked before calm, and lost", twice, `
		9.9 15.0 1 k R/10 = ?`)
	ok("lost between two calm times", twice, `
		19.91 31.0 1 k R/10 = ?`)
	no("turned away too late", twice, never, `
		12.0 12.11 1 k R/10 = M`)
	ok("given up in time", twice, `
		12.0 12.1 1 k R/10 = ?`)
	ok("a wait may be waited out", twice, `
		12.0 12.1 1 k A/0/60 = A 10
		12.0 14.1 2 k A/2/60 = T`)
	no("and no longer", twice, late, `
		12.0 12.1 1 k A/0/60 = A 10
		12.0 14.11 2 k A/2/60 = T`)
}

func TestFreeKeysAreGrantedAtOnceInCalm(t *testing.T) {
	ok, no := explained(t), refused(t)
	ok("found free", twice, `
		12.0 12.1 1 k A/5/5 = A 10`)
	no("found free, and left waiting", twice, idle, `
		12.0 12.11 1 k A/5/5 = A 10`)
	ok("not in calm", twice, `
		22.0 24.0 1 k A/5/5 = A 10`)
	no("since before calm", twice, idle, `
		8.0 10.11 1 k A/5/5 = A 10`)
	ok("handed on", twice, `
		11.0 11.1 1 k A/0/9 = A 10
		11.5 12.2 2 k A/5/5 = A 11
		12.0 12.1 1 k R/10 = R`)
	no("handed on late", twice, idle, `
		11.0 11.1 1 k A/0/9 = A 10
		11.5 12.21 2 k A/5/5 = A 11
		12.0 12.1 1 k R/10 = R`)
	ok("when a lease is over", twice, `
		10.0 10.1 1 k A/0/2 = A 10
		11.5 12.3 2 k A/5/5 = A 11`)
	no("when a lease is over, but late", twice, idle, `
		10.0 10.1 1 k A/0/2 = A 10
		11.5 12.31 2 k A/5/5 = A 11`)
	ok("when a kept lease is over", twice, `
		10.0 10.1 1 k A/0/2 = A 10
		11.0 11.1 1 k K/10/4 = K
		11.5 15.3 2 k A/5/5 = A 11`)
	no("when a kept lease is over, but late", twice, idle, `
		10.0 10.1 1 k A/0/2 = A 10
		11.0 11.1 1 k K/10/4 = K
		11.5 15.31 2 k A/5/5 = A 11`)
	no("its end was reported", twice, idle, `
		10.0 10.1 1 k A/0/2 = A 10
		11.5 12.21 2 k A/5/5 = A 11
		12.05 12.1 1 k K/10/9 = N`)
}

func TestNobodyWaitsBesideAFreeKeyInCalm(t *testing.T) {
	ok, no := explained(t), refused(t)
	ok("that it is not held was reported before it was", twice, `
		10.5 10.6 9 k R/11 = N
		11.0 11.1 1 k A/0/9 = A 11
		11.5 13.2 2 k A/5/5 = A 12
		13.1 13.2 1 k R/11 = R`)
	ok("timed out before its turn could come", twice, `
		10.0 10.1 1 k A/0/9 = A 10
		11.0 13.1 2 k A/2/5 = T
		12.9 12.95 1 k R/10 = R`)
	no("timed out beside a free key, though another who came later has gone", twice, vainly, `
		10.0 10.1 1 k A/0/9 = A 10
		11.0 18.0 2 k A/7/5 = T
		11.2 12.2 3 k A/1/5 = T
		12.2 12.3 1 k R/10 = R`)
	no("timed out beside a free key", twice, vainly, `
		11.0 11.1 1 k A/0/9 = A 10
		11.5 16.5 2 k A/5/5 = T
		12.0 12.1 1 k R/10 = R`)
	no("others come and get it, much later", twice, vainly, `
		11.0 11.1 1 k A/0/9 = A 10
		11.5 16.5 2 k A/5/5 = T
		12.0 12.1 1 k R/10 = R
		12.21 12.3 3 k A/5/9 = A 11`)
	ok("others get it in time", twice, `
		11.0 11.1 1 k A/0/9 = A 10
		11.5 16.5 2 k A/5/5 = T
		12.0 12.1 1 k R/10 = R
		12.2 12.3 3 k A/5/9 = A 11`)
	ok("an unanswered acquire may have it", twice, `
		11.0 11.1 1 k A/0/9 = A 10
		11.5 16.5 2 k A/5/5 = T
		12.0 12.1 1 k R/10 = R
		12.0 12.1 3 k A/5/9 = ?`)
	no("an unanswered acquire can't have it any more", twice, idle, `
		9.0 9.1 3 k A/1/1 = ?
		12.21 12.4 2 k A/5/5 = A 11`)
	no("asked while it is free for long", twice, vainly, `
		11.0 14.0 1 k A/3/5 = T
		13.0 13.1 2 k A/0/5 = A 10`)
}

// One finding a check, and more, each with its requests.
func TestEachCheckReportsWhatItFinds(t *testing.T) {
	found := history.Cheap(parseStory(t, `
		0.0 0.1 1 k A/0/9 = A 11
		0.2 0.3 2 k A/0/9 = A 10
		0.4 0.5 3 j A/0/9 = B
		0.6 0.7 3 j A/0/9 = B
		0.6 0.7 3 i A/0/9 = A 12`), strict)
	want := []history.Finding{
		{Check: history.Answers, Key: "j", Ops: []int{2}},
		{Check: history.Answers, Key: "j", Ops: []int{3}},
		{Check: history.Tokens, Key: "k", Ops: []int{1, 0}},
		{Check: history.Exclusion, Key: "k", Ops: []int{1, 0}},
	}
	for i, f := range found {
		if i >= len(want) || f.Verdict != history.Violated || f.Check != want[i].Check || f.Key != want[i].Key || !slices.Equal(f.Ops, want[i].Ops) {
			t.Errorf("unexpected: %+v", f)
		}
	}
	if len(found) != len(want) {
		t.Errorf("%d findings, want %d", len(found), len(want))
	}
}

// Of many only so many are reported, of each check.
func TestFindingsAreBounded(t *testing.T) {
	var ops []history.Op
	for range 100 {
		ops = append(ops, history.Op{Kind: history.Acquire, Key: "k", Lease: 1, Return: 1, Outcome: history.Busy})
	}
	for range 100 {
		ops = append(ops, history.Op{Kind: history.Acquire, Key: "k", Lease: 1, Return: 1, Outcome: history.Granted})
	}
	of := map[string]int{}
	for _, f := range history.Cheap(ops, history.Rules{}) {
		of[f.Check]++
	}
	ops = nil
	for key := range 100 {
		ops = append(ops, history.Op{Kind: history.Acquire, Key: fmt.Sprint(key), Lease: 1, Return: 1, Outcome: history.TimedOut})
	}
	of[history.Linearizable] = len(history.Search(ops, history.Rules{}))
	for _, check := range []string{history.Answers, history.Tokens, history.Linearizable} {
		if of[check] != 20 {
			t.Errorf("%d findings of %q", of[check], check)
		}
	}
}

func TestTheSearchNamesTheAnswerThatHasNoPlace(t *testing.T) {
	found := history.Search(parseStory(t, `
		0.0 0.1 1 j A/0/5 = A 10
		0.2 0.3 1 k A/0/5 = A 11
		0.4 0.5 1 k R/11  = R
		0.6 0.7 2 k A/0/5 = T
		0.8 0.9 2 i A/0/5 = T`), strict)
	if len(found) != 2 || found[0].Key != "k" || found[1].Key != "i" || !slices.Equal(found[0].Ops, []int{3}) {
		t.Errorf("found %+v, want keys k and i, and the fourth request", found)
	}
}

func TestCalmTimesAreInOrder(t *testing.T) {
	for _, calm := range [][]history.Interval{{{From: 2, Until: 1}}, {{From: 1, Until: 3}, {From: 3, Until: 4}}, {{From: 5, Until: 6}, {From: 1, Until: 2}}} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%v was taken", calm)
				}
			}()
			history.Cheap(nil, history.Rules{Calm: calm})
		}()
	}
}
