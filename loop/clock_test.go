package loop

import (
	"testing"

	"ticketing/consensus"
)

func TestABentClock(t *testing.T) {
	now := consensus.Mono(1_000_000)
	b := NewBentClock(func() consensus.Mono { return now })
	shows := func(want consensus.Mono) {
		t.Helper()
		if got := b.Now(); got != want {
			t.Errorf("at %d it shows %d, want %d", now, got, want)
		}
	}
	shows(1_000_000)
	now += 1000
	b.Bend(2, 0)
	shows(1_001_000)
	now += 500
	shows(1_002_000)
	b.Bend(0.5, 7000) // from what it shows
	shows(1_009_000)
	now += 1000
	shows(1_009_500)
	for _, c := range []struct {
		rate float64
		jump int64
	}{{0, 0}, {-1, 0}, {1, -1}} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("rate %v and jump %d are taken", c.rate, c.jump)
				}
			}()
			b.Bend(c.rate, c.jump)
		}()
	}
}
