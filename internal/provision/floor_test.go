package provision

import "testing"

// The clock may be anywhere: it can be wrong, and --token-floor can have put the tokens ahead of it.
func TestTheFloorHasAMarginForMissedGrantsWhereverTheClockIs(t *testing.T) {
	const counter, waitingPeriod = 1 << 50, 480_000_000 // what the seed gains in a minute
	for _, clock := range []uint64{1, counter - waitingPeriod, counter, counter + 1, counter + unseenGrants - 1, 2 * counter} {
		floor := FloorAfter(counter, clock, clock+waitingPeriod)
		if floor < counter+waitingPeriod {
			t.Errorf("with the clock at %d, the margin is only %d", clock, floor-counter)
		}
		if clock > counter && floor > clock+waitingPeriod {
			t.Errorf("with the clock at %d, the first grant is ahead of it, at %d", clock, floor)
		}
	}
}
