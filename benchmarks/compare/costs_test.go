package main

import (
	"fmt"
	"os"
	"testing"
	"time"
)

func TestTheBusiestNodeIsChargedAsTheLeader(t *testing.T) {
	var got costs
	got.charge([]nodeUsage{{time.Hour, 5}, {0, 0}, {0, 10}}, []nodeUsage{{time.Hour + 1e6, 105}, {3e6, 200}, {2e6, 110}}, 100)
	if got != (costs{LeaderCPU: 30, Switches: 4}) {
		t.Errorf("got %+v", got)
	}
}

func TestContextSwitchesAreCounted(t *testing.T) {
	before, err := contextSwitches(os.Getpid())
	if _, err := output("sleep", "0.01"); err != nil { // waiting for it is a switch
		t.Fatal(err)
	}
	if after, _ := contextSwitches(os.Getpid()); err != nil || after <= before {
		t.Errorf("%d and then %d, error %v", before, after, err)
	}
}

func TestALibrarySaysWhenItsMeasurementBegins(t *testing.T) {
	// The program goes on only when begun has been called.
	script := `read line; echo '{"begun": true}'; read line; echo '{"seconds": 2, "pairs": 8, "acquire_p50_us": 7}'`
	l := &library{command: []string{"sh", "-c", script}}
	defer l.stop()
	got, _, err := l.run(nil, callers(1), time.Second, false, func() { _, _ = fmt.Fprintln(l.input) })
	if err != nil || got.PairsPerSec != 4 || got.AcquireP50 != 7 {
		t.Errorf("got %+v, error %v", got, err)
	}
}
