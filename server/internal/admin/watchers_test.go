package admin

import (
	"testing"
)

// lender has so many descriptors left.
type lender int

func (l *lender) BorrowDescriptor() bool {
	if *l == 0 {
		return false
	}
	*l--
	return true
}

func (l *lender) ReturnDescriptor() { *l++ }

func TestWatchersAreBoundedByTheirLimitAndByDescriptors(t *testing.T) {
	for _, c := range []struct{ max, descriptors, want int }{
		{2, 5, 2}, {WatchersDefault + 3, 5, WatchersDefault + 3}, {WatchersDefault + 9, 5, WatchersDefault + 5},
	} {
		spare := lender(c.descriptors)
		w := &watchers{max: c.max, spare: &spare}
		var leaves []func()
		fill := func(mayUseReserve bool) int {
			for leave, ok := w.admit(mayUseReserve); ok; leave, ok = w.admit(mayUseReserve) {
				leaves = append(leaves, leave)
			}
			return len(leaves)
		}
		for range 2 { // all that was taken is given back
			if ordinary, all := fill(false), fill(true); ordinary != c.want || all != c.want+watchersReserve {
				t.Errorf("%+v: admitted %d, and %d with the reserve", c, ordinary, all)
			}
			for _, leave := range leaves {
				leave()
			}
			if leaves = nil; int(spare) != c.descriptors {
				t.Errorf("%+v: %d descriptors are left", c, spare)
			}
		}
	}
}
