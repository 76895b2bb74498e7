package loop

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheWatchdogReportsEachSlowOperationOnceAndOnTime(t *testing.T) {
	const limit = 10 * time.Second
	type operation struct{ pause, takes time.Duration } // in seconds
	for name, tc := range map[string]struct {
		operations []operation
		want       []time.Duration
	}{
		"quick ones without a pause":            {[]operation{{0, 9}, {0, 9}, {0, 9}}, nil},
		"a slow one":                            {[]operation{{0, 35}}, []time.Duration{10}},
		"a slow one while the timer is set":     {[]operation{{0, 3}, {1, 11}}, []time.Duration{14}},
		"a slow one after the timer has fired":  {[]operation{{0, 3}, {20, 11}}, []time.Duration{33}},
		"a slow one directly after another one": {[]operation{{0, 11}, {0, 11}}, []time.Duration{10, 21}},
	} {
		synctest.Test(t, func(t *testing.T) {
			start, reports := time.Now(), make(chan time.Duration, 10)
			w := newWatchdog(limit, func() { reports <- time.Since(start) / time.Second })
			for _, op := range tc.operations {
				time.Sleep(op.pause * time.Second)
				w.begin(uptime())
				time.Sleep(op.takes * time.Second)
				w.end()
			}
			time.Sleep(3 * limit)
			var got []time.Duration
			for len(reports) > 0 {
				got = append(got, <-reports)
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("%s: reported after %d seconds, want %d", name, got, tc.want)
			}
		})
	}
}
