package client

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTheClockAsksTheSystemOnlyWhenTheWallClockJumps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, asked := time.Now(), 0
		var suspended time.Duration
		c := clock{bootTime: func() time.Duration { asked++; return time.Since(began) + suspended }}
		for i, step := range []struct {
			suspend, wallAhead time.Duration
			asked              int
		}{
			{0, 0, 1},
			{0, 0, 1},
			{time.Millisecond, time.Millisecond, 2},
			{0, time.Hour, 3}, // somebody has set the wall clock
			{time.Minute, -time.Hour, 4},
			{0, 0, 4},
		} {
			pass(time.Second)
			suspended += step.suspend
			now := time.Now()
			if got := c.at(now, now.Add(step.wallAhead).UnixNano()); got != time.Since(began)+suspended || asked != step.asked {
				t.Errorf("step %d: %v after %d system calls", i, got, asked)
			}
		}
	})
}
