package server

import (
	"testing"
	"time"
)

func TestOnlyALastingWaitForOthersCountsAsOneForTheCPU(t *testing.T) {
	const late, sleeps = 20 * time.Millisecond, probesPerMean * probeMeans
	for name, c := range map[string]struct {
		sleeps, lateOnes int
		used, want       time.Duration
	}{
		"too early to tell":      {sleeps - 1, sleeps, 0, 0},
		"starved":                {sleeps, sleeps, 10 * time.Millisecond, late},
		"busy with its own work": {sleeps, sleeps, probePause, time.Microsecond},
		"a few bad seconds":      {sleeps, 4 * probesPerMean, 0, time.Microsecond},
		"starved a while ago":    {2*sleeps - 4*probesPerMean, sleeps, 0, time.Microsecond},
	} {
		var p cpuProbe
		for i := range c.sleeps {
			took := probePause + timerError
			if i < c.lateOnes {
				took += late
			}
			p.add(probePause, took, c.used)
		}
		if got := time.Duration(p.wait.Load()); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
