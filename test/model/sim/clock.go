package sim

import "ticketing/consensus"

// clock is a node's monotonic clock: it runs a little fast or slow, and never
// jumps (time that a machine is suspended it counts). policy.go has its
// wall clock.
type clock struct {
	base consensus.MonotonicTime // reading at since
	from Time
	rate float64 // of real time
}

func (c *clock) read(now Time) consensus.MonotonicTime {
	return c.base + consensus.MonotonicTime(float64(now-c.from)*c.rate)
}

// when returns the first real time at which the clock shows m or more.
func (c *clock) when(m consensus.MonotonicTime) Time {
	if m <= c.base {
		return c.from
	}
	return c.from + Time(float64(m-c.base)/c.rate) + 1
}

// setRate changes the speed from now on.
func (c *clock) setRate(now Time, rate float64) {
	c.base, c.from, c.rate = c.read(now), now, rate
}
