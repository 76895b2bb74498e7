package jepsen

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"ticketing/jepsen/record"
)

func runOneFault(t *testing.T, f *fake, fault Fault) finishedRun {
	fault.From, fault.Until = seconds(1), seconds(3)
	return runRounds(t, f, Round{Faults: []Fault{fault}, Calm: seconds(9), End: seconds(12)})
}

func TestARevertLeavesTimeForAHelloAndEndsWithANewStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runOneFault(t, newFake(), Fault{Kind: KindRevert, AtLeader: true})
		const want = "1s kill 1|1s snapshot 2|3.2s revert 2|3.2s start 2|3.2s cut 1>3|3.2s cut 3>1|3.2s start 1|" +
			"5.2s mend 1>3|5.2s mend 3>1|5.2s wipe 2"
		if got := strings.Join(c.done, "|"); got != want || c.err != nil {
			t.Errorf("got %s, want %s; %v", got, want, c.err)
		}
		if wrong := c.events(record.MisjudgedKind); len(wrong) > 0 || c.run.LeftOut["revert"] != "" {
			t.Errorf("violations: %+v; left out: %v", wrong, c.run.LeftOut)
		}
	})
}

func TestARevertThatNobodyCouldDetectIsNotMade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		f.idle = true
		c := runOneFault(t, f, Fault{Kind: KindRevert, AtLeader: true})
		if f.felt("revert") || !f.Running(1) || c.run.LeftOut["revert"] != "no effect was seen" {
			t.Errorf("done: %q; left out: %v", c.done, c.run.LeftOut)
		}
	})
}

func TestMembersThatMisjudgeAStoreAreAViolation(t *testing.T) {
	for _, tc := range []struct {
		kind    Kind
		mistake func(*fake)
		want    string
	}{
		{KindRevert, func(f *fake) { f.gullible = true }, "was not rejected"},
		{KindRevert, func(f *fake) { f.stubborn = true }, "serves with a lagging node"},
		{KindCopy, func(f *fake) { f.damaged = true }, "lost contact with node 2"},
		{KindCopy, func(*fake) {}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			tc.mistake(f)
			c := runOneFault(t, f, Fault{Kind: tc.kind, AtLeader: true})
			found := c.events(record.MisjudgedKind)
			if (len(found) == 0) != (tc.want == "") {
				t.Errorf("%s: violations %+v, want %q", tc.kind, found, tc.want)
			}
			for _, e := range found {
				if !slices.Equal(e.Nodes, []int{2}) || !strings.Contains(e.What, tc.want) {
					t.Errorf("%s: violation %+v, want %q", tc.kind, e, tc.want)
				}
			}
		})
	}
}

func TestASnapshotWaitsForItsNodeButACopyDoesNotHoldIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := runRounds(t, newFake(), Round{Faults: []Fault{
			{From: seconds(1), Until: seconds(2), Kind: KindPause, Nodes: []int{1}},
			{From: seconds(1.51), Until: seconds(7.51), Kind: KindCopy, Nodes: []int{1}},
			{From: seconds(4), Until: seconds(5), Kind: KindKill, Nodes: []int{1}},
		}, Calm: seconds(9), End: seconds(12)})
		const want = "1s pause 1|2s resume 1|2.01s snapshot 1|2.01s copy 1|4s kill 1|5s start 1|7.51s remove copy 1"
		if got := strings.Join(c.done, "|"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
