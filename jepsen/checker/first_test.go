package checker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/kit/need"
	"ticketing/test/model/history"
)

func storyOf(t *testing.T, text string) *story {
	t.Helper()
	s := newStory("", "")
	for line := range strings.Lines(strings.TrimSpace(text)) {
		if err := s.read(strings.TrimSpace(line)); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestTheFirstViolationIsTheEarliest(t *testing.T) {
	// More than a check reports, and the earliest is on the key that is used and sorted last.
	var overlaps, releases string
	for i := 10; i <= 60; i++ {
		grant := fmt.Sprintf("%d %[1]d 1 k%[1]d A/0/900 = A %[1]d\n", i)
		overlaps += grant + fmt.Sprintf("%d %[1]d 2 k%d A/0/9 = A %[1]d\n", 200-i, i)
		releases += grant + fmt.Sprintf("%d %[1]d 2 k%d R/5 = R\n", 200-i, i)
	}
	for _, c := range []struct {
		story, check string
		at           int64
		where        string
	}{
		{overlaps, history.Exclusion, 140, "[k60] []"},
		{releases, history.Linearizable, 140, "[k60] []"},
		{overlaps + "event 70 70 exit 2", checker.Nodes, 70, "[] [2]"},
		{overlaps + "event 70 70 misjudged 2", checker.Nodes, 70, "[] [2]"},
		{overlaps + "fact 70 j refused 1 0", checker.Register, 70, "[j] []"},
		{overlaps + "stray [70.000000s] client 1, connection 9, node 3: R", checker.UnexpectedReplies, 70, "[] [3]"},
		// A token that goes back makes the correct answers before it look wrong.
		{"calm 0 5\n1 1 1 k A/0/3 = A 20\n2 3 2 k A/1/1 = T\n9 9 2 k A/0/1 = A 10", history.Tokens, 9, "[k] []"},
		{"1 1 1 k A/0/1 = A 20\n9 9 2 k A/0/1 = A 20", history.Tokens, 9, "[k] []"},
	} {
		s := storyOf(t, c.story)
		verdicts, _ := checker.Judge(&s.run, s.options)
		v := record.FirstViolation(verdicts)
		if v.Check != c.check || v.First.At != c.at*second || fmt.Sprint(v.First.Keys, v.First.Nodes) != c.where || v.First.Summary == "" {
			t.Errorf("got %s %+v, want %s at %d s, %s", v.Check, v.First, c.check, c.at, c.where)
		}
	}
}

func TestCountsPerPhase(t *testing.T) {
	s := storyOf(t, `
		event 1 5 kill 1
		event 2 2 leader 2
		calm 10 20
		12 12 1 j A/0/1 = A 11
		1 1 1 k A/0/1 = no_leader
		2 7 1 k A/0/1 = ?
		3 3 1 k gone
		5 11 2 k A/9/1 = A 10
		13 22 3 j A/1/1 = ?
		19 22 4 j A/9/1 = no_leader
		21 21 1 j A/0/1 = A 12`)
	want := []record.Phase{
		{Event: 0, Requests: 3, Open: 1, Rejected: 1, LongestGap: 10 * time.Second},
		{Event: 2, Requests: 3, Grants: 2, Open: 1, LongestGap: 8 * time.Second},
	}
	if got := checker.Phases(&s.run, 0); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTheLongestTimeWithoutAGrantOfAFault(t *testing.T) {
	for name, c := range map[string]struct {
		grantsAt []int
		want     time.Duration
	}{
		"between two grants":         {[]int{11, 14, 16, 18, 20}, 3 * time.Second},
		"not before the fault":       {[]int{1, 12, 14, 16, 18, 20}, 2 * time.Second},
		"beyond the healing":         {[]int{11, 23}, 12 * time.Second},
		"caused by the healing":      {[]int{11, 13, 15, 16, 20}, 4 * time.Second},
		"not that of the next fault": {[]int{11, 13, 15, 17, 19, 28}, 2 * time.Second},
		"until the last try":         {nil, 20 * time.Second},
	} {
		story := "event 10 15 kill 1\nevent 20 25 pause 2\n30 30 1 k A/0/1 = no_leader"
		for _, at := range c.grantsAt {
			story += fmt.Sprintf("\n%d %[1]d 1 k A/0/1 = A %[1]d", at)
		}
		s := storyOf(t, story)
		if got := checker.Phases(&s.run, 0)[0].LongestGap; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestARecordedHistoryIsJudgedByWhatItHas(t *testing.T) {
	for more, want := range map[string]string{
		"": record.OK, "event 1 1 exit 2": record.Violated, "digest 1 1024 a\ndigest 2 1024 b": record.Violated,
	} {
		verdicts, _ := checker.Judge(&storyOf(t, "1 1 1 k A/0/1 = A 10\n"+more).run, checker.Options{Recorded: true})
		if got, _ := record.Outcome(verdicts); got != want {
			t.Errorf("with %q: %s, want %s", more, got, want)
		}
	}
}

func TestAKeyTooBusyToSearchIsInconclusive(t *testing.T) {
	need.Slow(t)
	ops := make([]history.Op, 100_001)
	for i := range ops {
		at := int64(i) * 2 * second
		ops[i] = history.Op{Kind: history.Acquire, Key: "k", Lease: 1, Call: at, Return: at, Outcome: history.Granted, Token: uint64(i + 1)}
	}
	if found := history.Search(ops, history.Rules{}); len(found) != 1 || found[0].Verdict != history.Inconclusive {
		t.Errorf("got %+v", found)
	}
}
