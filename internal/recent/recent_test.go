package recent

import (
	"strings"
	"testing"
	"time"
)

func TestOnlyWhatRecursIsReported(t *testing.T) {
	const fast, slow = time.Millisecond, 901 * time.Millisecond
	// Each character is a second: idle (.), fast, slow, or busy with one stall among 899 fast operations (!).
	for seconds, want := range map[string]Summary{
		"":                               {},
		"ss":                             {},
		"s.s.s":                          {slow, slow},
		"ssfff":                          {fast, fast},
		"fffffffssf":                     {fast, fast},
		"fffffffsfsfs":                   {slow, slow},
		"sssfff":                         {fast, slow},
		"!ffff!ff!f!":                    {fast, slow},
		"!!!":                            {2 * fast, slow},
		"sss" + strings.Repeat("f", 27):  {fast, slow},
		"sss" + strings.Repeat("f", 28):  {fast, fast},
		"sss" + strings.Repeat(".", 28):  {},
		"ssss" + strings.Repeat(".", 58): {},
	} {
		var d Durations
		var now time.Duration
		for i, kind := range seconds {
			now = time.Duration(i)*time.Second + time.Second/2
			if kind == 's' || kind == '!' {
				d.Add(now, slow)
			}
			for range map[rune]int{'f': 1, '!': 899}[kind] {
				d.Add(now, fast)
			}
		}
		if got := d.Summary(now); got != want {
			t.Errorf("%q: %+v, want %+v", seconds, got, want)
		}
	}
}

// The event loop takes a summary for each member whenever a probe or a watcher asks for its state.
func TestASummaryAllocatesNothing(t *testing.T) {
	var d Durations
	for now := range time.Duration(windowSeconds) {
		d.Add(now*time.Second, time.Millisecond)
	}
	if n := testing.AllocsPerRun(10, func() { d.Summary((windowSeconds - 1) * time.Second) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
