package checker_test

import (
	"slices"
	"testing"
	"time"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/model/history"
	"ticketing/test/model/history/historytest"
)

func TestAllChecksAreReportedInOneOrder(t *testing.T) {
	want := append(slices.Clone(history.Checks), checker.Register, checker.Digests, checker.Nodes, checker.UnexpectedReplies, checker.Serves, checker.NotVacuous)
	for _, run := range []*record.Run{{Nodes: 3}, {
		Nodes: 3,
		Ops: []record.Op{
			{Op: history.Op{Kind: history.Acquire, Key: "k", Lease: 1, Outcome: history.Busy}},
		},
		Facts: []record.Fact{{Key: "k", Kind: record.FactRefused}},
	}} {
		var got []string
		verdicts, _ := checker.Judge(run, checker.Options{})
		for _, v := range verdicts {
			got = append(got, v.Check)
			if v.Findings == nil || v.Ops == nil {
				t.Errorf("%s tells nil, which is null in a file", v.Check)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("checks %q, want %q", got, want)
		}
	}
}

// What shows a violation is named, by its place.
func TestRequestsThatShowAViolationAreNamed(t *testing.T) {
	ops, err := historytest.Story(`
		0.0 0.1 1 j A/0/9 = A 10
		0.4 0.5 3 k A/0/9 = A 12
		0.2 0.3 2 k A/0/9 = A 11
		0.0 0.1 1 k A/0/9 = A 10`)
	if err != nil {
		t.Fatal(err)
	}
	run := &record.Run{Nodes: 3, UnexpectedReplies: []string{"[1.0s] client 0, connection 1, node 2: R"}, Facts: []record.Fact{
		{Key: "k", Kind: record.FactRead, Token: 12}, {Key: "k", Kind: record.FactRead, Token: 10},
	}}
	for _, o := range ops {
		run.Ops = append(run.Ops, record.Op{Op: o})
	}
	verdicts, _ := checker.Judge(run, checker.Options{})
	for check, want := range map[string][]int{history.Exclusion: {1, 2, 3}, history.Linearizable: {2}, checker.Register: {3}, checker.UnexpectedReplies: {3}, history.Tokens: {0, 3}, history.Fair: {}} {
		i := slices.IndexFunc(verdicts, func(v record.Verdict) bool { return v.Check == check })
		if !slices.Equal(verdicts[i].Ops, want) {
			t.Errorf("%s names %v, want %v", check, verdicts[i].Ops, want)
		}
	}
}

// A set is named by what became of the register behind any of its keys.
func TestASetThatShowsAViolationIsNamed(t *testing.T) {
	for _, key := range []string{"a", "b"} {
		verdicts, _ := checker.Judge(&record.Run{
			Nodes: 3,
			Ops:   []record.Op{{}, {Op: history.Op{Kind: history.Acquire, Set: []string{"a", "b"}, Outcome: history.Granted, Token: 7}}},
			Facts: []record.Fact{{Key: key, Kind: record.FactRefused, Token: 7}},
		}, checker.Options{})
		if v := verdicts[len(history.Checks)]; v.Check != checker.Register || !slices.Equal(v.Ops, []int{1}) {
			t.Errorf("%s: %+v", key, v)
		}
	}
}

// A search that is cut short is no pass, and a violation beside it is worse.
func TestASearchWithoutEndIsInconclusive(t *testing.T) {
	run := &record.Run{Nodes: 3}
	op := func(o history.Op) {
		o.Key = "k"
		run.Ops = append(run.Ops, record.Op{Op: o})
	}
	op(history.Op{Kind: history.Acquire, Lease: 1, Return: 1, Outcome: history.Granted, Token: 7})
	const second = historytest.Second
	// The key may be free by then, or not. The times are staggered, so that no time-out implies another.
	for i := range int64(60) {
		op(history.Op{Conn: 2, Kind: history.Acquire, Lease: 1, Call: 2*second + i, Return: 10*second + i, Outcome: history.TimedOut})
	}
	for range 2 { // refuted only by trying every order of the others
		op(history.Op{Conn: 1, Kind: history.Release, Token: 7, Call: 5 * second, Return: 6 * second, Outcome: history.Released})
	}
	result := func(search time.Duration) string {
		verdicts, _ := checker.Judge(run, checker.Options{Search: search})
		return verdicts[slices.Index(history.Checks, history.Linearizable)].Result
	}
	if got := result(30 * time.Millisecond); got != record.Inconclusive {
		t.Errorf("got %s, want inconclusive", got)
	}
	run.Ops = append(run.Ops, record.Op{Op: history.Op{Key: "a", Kind: history.Release, Token: 3, Return: 1, Outcome: history.Released}})
	if got := result(time.Second); got != record.Violated {
		t.Errorf("got %s, want violated", got)
	}
}

// Only the first findings are reported; the result does not depend on that.
func TestFindingsAreBounded(t *testing.T) {
	run := &record.Run{Nodes: 3}
	for range 1000 {
		run.Events = append(run.Events, record.Event{Kind: record.ExitKind})
		run.Facts = append(run.Facts, record.Fact{Key: "k", Kind: record.FactRefused, Token: 7})
	}
	verdicts, _ := checker.Judge(run, checker.Options{})
	for _, v := range verdicts {
		if n := len(v.Findings); n > 20 || v.Result == record.Violated && n < 20 {
			t.Errorf("%s tells %d things", v.Check, n)
		}
	}
}

func TestAReplyToNothingIsAViolation(t *testing.T) {
	for strays, want := range map[string]string{"": record.OK, "R to nothing": record.Violated} {
		run := &record.Run{Nodes: 3}
		if strays != "" {
			run.UnexpectedReplies = []string{strays}
		}
		verdicts, _ := checker.Judge(run, checker.Options{})
		i := slices.IndexFunc(verdicts, func(v record.Verdict) bool { return v.Check == checker.UnexpectedReplies })
		if verdicts[i].Result != want {
			t.Errorf("unexpected replies %q: %+v, want %s", strays, verdicts[i], want)
		}
	}
}
