package client

import (
	"testing"
	"time"
)

// restoredCopy is one of several copies of a process, whose random generators are in the same state.
type restoredCopy struct {
	nonce      byte          // of its connection; equal in copies that have inherited one
	delay      time.Duration // from the restore to the acquire
	wallOffset time.Duration // by which its machine has corrected the wall clock
}

// number returns the request number of the copy's first acquire.
func (c restoredCopy) number(t *testing.T) (number uint64) {
	withEnv(t, []string{"a:1"}, func(t *testing.T, env *testEnv) {
		env.client.random = func() uint64 { return 0x0123456789abcdef }
		env.client.clock.base.Store(&reading{at: env.begun.Add(c.wallOffset)})
		env.greet = func(s *session, _ string) bool {
			s.nonce = c.nonce
			return s.handshake()
		}
		env.serve("a:1", func(s *session) {
			r, _ := s.next()
			number = r.Owner
			s.send(granted(r, 1))
			s.wantEnd()
		})
		pass(c.delay)
		env.mustAcquire()
	})
	return number
}

func TestCopiesOfAProcessUseDifferentNumbers(t *testing.T) {
	if first, second := (restoredCopy{}).number(t), (restoredCopy{}).number(t); first != second {
		t.Fatal("the copies differ in something that this test does not control")
	}
	seen := map[uint64]restoredCopy{}
	for _, c := range []restoredCopy{{}, {nonce: 1}, {delay: 1}, {wallOffset: 1}, {delay: 1, wallOffset: 1}, {delay: 1, wallOffset: -1}} {
		number := c.number(t)
		if other, taken := seen[number]; taken {
			t.Errorf("the copies %+v and %+v both use %#x", other, c, number)
		}
		seen[number] = c
	}
}
