package loop

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

func TestAServerIsFullWhileNewcomersFindNoSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFullServer(t, rand.New(rand.NewPCG(1, 0)), map[string]int{})
		expect := func(when string, want bool) {
			t.Helper()
			if w.Full() != want {
				t.Errorf("%s: full is %t, with %d of %d slots taken", when, !want, w.ConnsUsed(), w.ConnsMax())
			}
		}
		hangUp := func(c *simConn) {
			c.close()
			w.settle()
		}
		for range w.ConnsMax() - 1 {
			defer hangUp(w.dial("a", 1, false))
		}
		expect("with one free slot", false)

		last := w.dial("a", 1, false)
		expect("without a free slot", true)
		hangUp(last)
		expect("after a client has left, and nobody was refused", false)

		last = w.dial("a", 1, false)
		hangUp(w.dial("a", 1, false))
		hangUp(last)
		w.now += fullMemory - time.Millisecond
		expect("soon after a refusal", true)
		w.now += time.Millisecond
		expect("long after a refusal", false)
	})
}
