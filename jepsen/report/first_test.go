package report_test

import (
	"strings"
	"testing"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/model/history/historytest"
)

// judged is a run in which client n talks to node n.
func judged(t *testing.T, story string, events ...record.Event) *record.Run {
	t.Helper()
	ops, err := historytest.Story(story)
	if err != nil {
		t.Fatal(err)
	}
	r := &record.Run{Nodes: 3, End: 30 * second, Started: "2026-03-01T12:00:00.5Z", Events: events}
	for _, o := range ops {
		r.Ops = append(r.Ops, record.Op{Op: o, Node: o.Client})
	}
	r.Verdicts, r.Counts = checker.Judge(r, checker.Options{Recorded: true})
	r.Phases = checker.Phases(r, 0)
	return r
}

func twoHolders(t *testing.T, events ...record.Event) *record.Run {
	r := judged(t, `
		1 1.1 3 other A/0/1 = A 7001
		10 10.1 1 job A/0/9 = A 7002
		12 12.1 2 job A/0/9 = A 7003
		14 14.1 1 job R/7002 = ?`, events...)
	r.Logs = []record.LogLine{
		{At: -second, Node: 1, Text: "msg=ready"},
		{At: 12 * second, Node: 2, Text: "time=2026-03-01T12:00:12.500Z msg=elected"},
		{At: 13 * second, Node: 1, Text: "msg=deposed"},
	}
	return r
}

func TestThePageBeginsWithTheFirstViolation(t *testing.T) {
	page := htmlOf(t, twoHolders(t,
		record.Event{From: 2 * second, Until: 3 * second, Kind: "disk-full", Nodes: []int{3}},
		record.Event{From: 11 * second, Until: 13 * second, Kind: "pause", Nodes: []int{1}, Effect: "a new leader"},
		record.Event{From: 12 * second, Until: 12 * second, Kind: record.LeaderKind, Nodes: []int{2}},
		record.Event{From: 20 * second, Until: 20 * second, Kind: record.ExitKind, Nodes: []int{3}, Log: []string{"panic: BUG", "goroutine 7"}},
	))
	for _, want := range []string{
		"<main>", "A key was granted while it was still held", "Client 1 had held it since 10.100 s", "6.882 s of its lease left",
		"12.100000 s (12:00:12.600Z)", "<code>job</code>", "<dd>1, 2</dd>",
		"node 2 at 12.000 s", "Active since 11.000 s: pause (node 1)", "a new leader", "Healed 9.100 s earlier: disk-full",
		"<td>7002</td>", `class="overlap"`, "<td>7003</td>", `class="overlap"`, "granted, token 7003", "release job, token 7002",
		"<td>12.000 s</td><td>node 2</td><td>msg=elected", "still held", "msg=deposed",
		"panic: BUG\ngoroutine 7", "Verdicts", `id="phases"`, "none, so it does not count",
	} {
		var found bool
		if _, page, found = strings.Cut(page, want); !found {
			t.Fatalf("%q is missing or out of order", want)
		}
	}
	contains(t, htmlOf(t, twoHolders(t, record.Event{From: 13 * second, Until: 14 * second, Kind: "kill"})), "no fault had been injected yet")
}

func TestAStackTraceDoesNotHideItsPanic(t *testing.T) {
	r := twoHolders(t)
	for i, text := range []string{"panic: BUG", "", "goroutine 7:", "a()", "b()", "c()", "d()", "time=now msg=restarted"} {
		r.Logs = append(r.Logs, record.LogLine{At: int64(i) * second, Node: 3, Text: text})
	}
	contains(t, htmlOf(t, r), "<td>panic: BUG", "<td>msg=restarted")
}

func TestOnlyRealOverlapsAreRed(t *testing.T) {
	for before, want := range map[string]bool{
		"1 1 1 k A/0/9 = A 1":                           true,
		"1 1 1 k A/0/2 = A 1":                           false,
		"1 4 1 k A/3/2 = A 1":                           false, // the lease may have begun at 1
		"1 1 3 k A/0/3 = A 1\n1 4 1 k A/3/2 = A 2":      true,  // but not while another held the key
		"1 1 1 k A/0/2 = A 1\n2 2 1 k K/1/9 = K":        true,
		"1 1 1 k A/0/2 = A 1\n2 2 1 k K/1/9 = ?":        false,
		"1 1 1 k A/0/9 = A 1\n2 7 1 k R/1 = R":          false,
		"1 1 1 k A/0/9 = A 1\n2 7 1 k R/1 = ?":          false,
		"1 1 1 k A/0/9 = A 1\n2 2 1 k R/1 = M":          true,
		"1 1 3 j A/0/3 = A 1\n1 4 1 j+k A/3/2 = A 2":    true,
		"4 4 3 j A/0/3 = A 1\n1 4 1 k A/3/2 = A 2":      true,
		"1 1 1 j+k A/0/9 = A 1\n2 2 1 j+k R/1 = R":      false,
		"1 1 1 j+k A/0/9 = A 1\n2 2 1 k R/1 = mismatch": true,
	} {
		page := htmlOf(t, judged(t, before+"\n5 5 2 k A/0/1 = A 3", record.Event{Kind: record.ExitKind}))
		if got := strings.Contains(page, `"overlaps":[[5,`); got != want {
			t.Errorf("an overlap after %q: %v", before, got)
		}
	}
}

func TestAReaderOverlapsOnlyWithAWriter(t *testing.T) {
	for before, want := range map[string]bool{
		"1 1 1 k Q/0/9/1/7/0 = A 1":                          true,
		"1 1 1 k Q/0/9/0/7/0 = A 1":                          false,
		"1 1 1 k Q/0/9/1/7/0 = A 1\n2 2 1 k W/7 = W":         false,
		"1 1 1 k Q/0/9/1/7/0 = A 1\n2 2 3 k Q/0/9/1/7/1 = ?": false,
		"1 1 1 j+k Q/0/9/1/7/0 = A 1\n2 2 1 j R/1 = R":       false,
	} {
		page := htmlOf(t, judged(t, before+"\n5 5 2 k Q/0/1/0/8/0 = A 3", record.Event{Kind: record.ExitKind}))
		if got := strings.Contains(page, `"overlaps":[[5,`); got != want {
			t.Errorf("an overlap after %q: %v", before, got)
		}
	}
}

func TestOneHolderIDDoesNotOverlapWithItself(t *testing.T) {
	const holds = "1 1 1 k S/0/9/1/7/0/1/job = G 1 k 9\n"
	for story, want := range map[string]bool{
		holds + "5 5 2 k S/0/1/1/8/0/1/job = G 3 k 5 pinned":                                   false,
		holds + "5 5 2 k S/0/1/1/8/0/1/other = G 3 k 1":                                        true,
		holds + "2 2 2 k S/0/1/1/8/0/1/job = G 2 k 8 pinned\n5 5 3 k A/0/1 = A 3":              true,
		holds + "2 2 2 k O/job = G 2 k 8 pinned\n3 3 2 k R/2 = R\n5 5 3 k A/0/1 = A 3":         false,
		"1 1 1 k S/0/2/1/7/0/1/job = ?\n2 2 2 k U/9/job = G 1 k 9 pinned\n5 5 3 k A/0/1 = A 3": true,
		"1 1 1 j+k S/0/9/1/7/0/1 = G 1 j 9\n5 5 3 k A/0/1 = A 3":                               false,
	} {
		page := htmlOf(t, judged(t, story, record.Event{Kind: record.ExitKind}))
		if got := strings.Contains(page, `"overlaps":[[5,`); got != want {
			t.Errorf("an overlap in %q: %v", story, got)
		}
	}
}

func TestJobRequestsAreShownInPlainWords(t *testing.T) {
	r := judged(t, `
		1 1.1 1 j+k S/0/9/1/7/0/1/team:job = G 1 k 9
		2 2.1 2 j+k U/9/team:job           = G 1 k 9 pinned
		3 3.1 3 j+k O/team:job             = N`)
	r.WorkloadsLeftOut = map[string]string{"pools": "it requires rules 5"}
	contains(t, htmlOf(t, r), "take 1, holder ID job of team", "renewed, token 1, k for 9 s, pinned", "find the grant to release at",
		"the workload pools: it requires rules 5")
}
