package jepsen

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"ticketing/jepsen/record"
)

func TestAllStoresAreReplacedWhileNoNodeRuns(t *testing.T) {
	for kind, want := range map[Kind]string{
		KindWipeAll:    "kill refound start",
		KindRestoreAll: "kill snapshot start kill revert start",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := runOneFault(t, newFake(), Fault{Kind: kind})
			var steps []string
			for _, done := range c.done {
				steps = append(steps, strings.Fields(done)[1])
			}
			if got := strings.Join(slices.Compact(slices.Clone(steps)), " "); got != want || len(steps) != 3*len(strings.Fields(want)) || c.err != nil {
				t.Errorf("%s: %v, %v", kind, c.done, c.err)
			}
			if losses := c.events(record.LossKind); len(losses) != 1 || c.run.LeftOut[string(kind)] != "" {
				t.Errorf("%s: losses %+v, left out: %v", kind, losses, c.run.LeftOut)
			}
		})
	}
}

// The fake's leader is node 2.
func TestDisksAreRevertedToAStateThatIsOver30SecondsOld(t *testing.T) {
	const (
		othersRestart = "1s kill 1|1s kill 2|1s start 1|1s start 2|1s snapshots [1 2]|"
		othersRevert  = "32s kill 1|32s kill 2|32s rewind 1|32s rewind 2|33s start 1|33s start 2|"
	)
	for _, tc := range []struct {
		fault Fault
		want  string
	}{
		{Fault{Kind: KindRevertAll}, "1s snapshots [1 2 3]|1s resume 1|1s resume 2|1s resume 3|" +
			"32s kill 1|32s kill 2|32s kill 3|32s rewind 1|32s rewind 2|32s rewind 3|32s start 1|32s start 2|32s start 3"},
		{Fault{Kind: KindRevertAllButOne, Seed: 1, Paused: true}, "1s pause 3|" + othersRestart + othersRevert + "32s resume 3"},
		{Fault{Kind: KindRevertAllButOne, Seed: 1}, "1s pause 3|1s kill 3|" + othersRestart + othersRevert + "32s start 3"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := runOneFault(t, newFake(), tc.fault)
			want := strings.Split(tc.want, "|")
			if !slices.Equal(slices.Sorted(slices.Values(c.done)), slices.Sorted(slices.Values(want))) || c.done[0] != want[0] || c.err != nil {
				t.Errorf("%v: %q, want %q; %v", tc.fault, c.done, want, c.err)
			}
			if losses := c.events(record.LossKind); len(losses) != 1 || losses[0].From != int64(seconds(32)) || c.run.LeftOut[string(tc.fault.Kind)] != "" {
				t.Errorf("%v: losses %+v, left out: %v", tc.fault, losses, c.run.LeftOut)
			}
		})
	}
}

func TestALossOnDiskLastsUntilAfterItsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		f.waitsUntil = seconds(62)
		c := runOneFault(t, f, Fault{Kind: KindRevertAll})
		if losses := c.events(record.LossKind); len(losses) != 1 || losses[0].Until != int64(f.waitsUntil+restoredOutlast) {
			t.Errorf("losses %+v", losses)
		}
	})
}

func TestAFailedSnapshotLeavesNoNodeAway(t *testing.T) {
	for _, fault := range []Fault{{Kind: KindRevertAll}, {Kind: KindRevertAllButOne}, {Kind: KindRevertAllButOne, Paused: true}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			f.badly = "snapshots"
			c := runOneFault(t, f, fault)
			isBack := f.Running(1) && f.felt("resume 1") == (fault.Kind == KindRevertAll || fault.Paused)
			if c.err == nil || f.felt("rewind") || !isBack || !f.Running(2) || !f.Running(3) {
				t.Errorf("%v: %q, %v", fault, c.done, c.err)
			}
		})
	}
}
