package transport

import (
	"testing"
	"time"
)

func TestBackOffDoublesAndResets(t *testing.T) {
	b := backOff{least: 50 * time.Millisecond, most: 300 * time.Millisecond}
	for i, step := range []struct{ held, want time.Duration }{
		{0, 50 * time.Millisecond}, {0, 100 * time.Millisecond}, {300 * time.Millisecond, 200 * time.Millisecond},
		{0, 300 * time.Millisecond}, {0, 300 * time.Millisecond}, {time.Second, 50 * time.Millisecond}, {0, 100 * time.Millisecond},
	} {
		if got := b.next(step.held); got < step.want/2 || got >= step.want*3/2 {
			t.Errorf("attempt %d: again in %v, want about %v", i, got, step.want)
		}
	}
}
