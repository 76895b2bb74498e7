package skew

import (
	"os"
	"path/filepath"
	"testing"

	"ticketing/consensus"
)

func TestSkewedClockFollowsItsRateAndJump(t *testing.T) {
	base := consensus.MonotonicTime(1_000_000)
	c := newClock(func() consensus.MonotonicTime { return base }, 1)
	for _, step := range []struct {
		setting
		want consensus.MonotonicTime
	}{{setting{rate: 1}, 1_001_000}, {setting{rate: 2}, 1_003_000}, {setting{rate: 0.5, jump: 7000}, 1_010_500}} {
		c.set(step.setting)
		base += 1000
		if got := c.now(); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}

func TestRead(t *testing.T) {
	file := filepath.Join(t.TempDir(), "clock")
	parse := func(text string) (setting, error) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return read(file)
	}
	if got, err := parse("0.999 5000\n"); got.rate != 0.999 || got.jump != 5000 || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, text := range []string{"", "1", "fast 0", "0 0", "-1 0", "1 -1"} {
		if _, err := parse(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
