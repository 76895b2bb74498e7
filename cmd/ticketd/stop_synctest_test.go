package main

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyADeliberateSecondSignalSkipsTheDrain(t *testing.T) {
	for name, tc := range map[string]struct {
		after        time.Duration
		second, want os.Signal
	}{
		"as GNU timeout repeats it": {time.Millisecond, syscall.SIGTERM, nil},
		"another signal":            {time.Millisecond, syscall.SIGINT, syscall.SIGINT},
		"the same signal later":     {echoWindow, syscall.SIGTERM, syscall.SIGTERM},
	} {
		synctest.Test(t, func(t *testing.T) {
			signals, began := make(chan os.Signal, 1), time.Now()
			time.AfterFunc(tc.after, func() { signals <- tc.second })
			if got := awaitSecondSignal(signals, syscall.SIGTERM); got != tc.want {
				t.Errorf("%s: got %v, want %v", name, got, tc.want)
			}
			if waited := time.Since(began); tc.want == nil && waited != stopTimeout {
				t.Errorf("%s: the drain got %v", name, waited)
			}
		})
	}
}

// docs/internals/SPEC.md D22. Only a fake clock can show this bound on a busy machine.
func TestAStopIsCutOffWithinFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		awaitSecondSignal(nil, syscall.SIGTERM)
		if longest := time.Since(began) + lastLineTimeout; longest >= 5*time.Second {
			t.Errorf("a stop can take %v", longest)
		}
	})
}
