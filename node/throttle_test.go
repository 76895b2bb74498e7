package node

import (
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
)

func TestSlicesDoubleWhileTheyAreFullAndHaveRoomForWhatCommandsAdd(t *testing.T) {
	p := expiryThrottle{entry: entryBytes}
	for _, want := range []int{1, 2, 4, 8, 16, 16} {
		p.proposed(1, 0, 2*lock.AcquireMinBytes, 0)
		p.proposed(2, 0, lock.AcquireMinBytes, 0)
		if got := p.sliceSize(); got != want*expiresPerEntry+3 || p.underWay() {
			t.Errorf("a slice of %d, want %d times the first and 3", got, want)
		}
		p.collected(true)
	}
	if p.collected(false); p.sliceSize() != expiresPerEntry {
		t.Errorf("a slice of %d after the backlog", p.sliceSize())
	}
}

func TestWhenTheNextSliceMayBeProposed(t *testing.T) {
	const began = second
	for _, full := range []bool{false, true} {
		for _, took := range []consensus.MonotonicTime{5, 2 * expireRestMax} {
			for _, commandBytes := range []int{entryBytes - 1, entryBytes} {
				p := expiryThrottle{entry: entryBytes}
				p.collected(full)
				p.proposed(7, began, commandBytes, 1)
				p.applied(6, began+1)
				outpaced := full && commandBytes == entryBytes
				if p.may(10*second) || p.holdsCommands() != outpaced {
					t.Errorf("%+v: while a slice is under way", p)
				}
				p.applied(7, began+took)
				p.applied(8, began+took+1)
				from := began + took
				if full && !outpaced {
					from += min(took, expireRestMax)
					if p.may(from - 1) {
						t.Errorf("%+v: no pause after a full slice", p)
					}
				}
				if !p.may(from) || p.holdsCommands() {
					t.Errorf("%+v: it waits beyond %d", p, from)
				}
			}
		}
	}
}
