package loop

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"

	"ticketing/consensus"
)

func TestARoundLeavesSlicesToTheNextOnceItsTimeIsUsed(t *testing.T) {
	const whole = consensus.MonotonicTime(sliceTimePerRound)
	var q callQueue
	var now consensus.MonotonicTime
	var ran []int
	for i, takes := range []consensus.MonotonicTime{3 * whole, 1, whole - 2, 1, 1, whole} {
		q.addSlice(func() { ran, now = append(ran, i), now+takes })
	}
	for round, want := range [][]int{{0}, {1, 2, 3}, {4, 5}} {
		ran = nil
		_, waiting := q.take()
		if left := q.runSlices(waiting, func() consensus.MonotonicTime { return now }); !slices.Equal(ran, want) || left != (round < 2) {
			t.Errorf("round %d ran %v, want %v; left any: %v", round, ran, want, left)
		}
	}
}

// Each slice uses up a round's time, and the fake sets no timer that would begin the next.
func TestSlicesThatAreLeftGetAnotherRound(t *testing.T) {
	ts := start(t, func(*Config) {})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := ts.DoSlice(ended, func() { t.Error("a slice ran although nobody waits for it") }); !errors.Is(err, context.Canceled) {
		t.Errorf("a slice with an ended context: %v", err)
	}
	var done sync.WaitGroup
	for range 10 * roundsInARow * turnsInARow {
		done.Add(1)
		ts.driver.calls.addSlice(func() {
			for began := ts.cfg.Clock(); ts.cfg.Clock()-began < consensus.MonotonicTime(sliceTimePerRound); {
			}
			done.Done()
		})
	}
	if err := ts.DoSlice(t.Context(), done.Wait); err != nil {
		t.Error(err)
	}
}
