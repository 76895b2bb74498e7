package main

import (
	"testing"
	"time"

	"ticketing/test/kit/require"
)

func TestOnlyAHarmlessReportMayPrecedeAFailover(t *testing.T) {
	killed := time.Date(2030, 1, 1, 0, 0, 30, 0, time.UTC)
	const failover = `{"began": "2030-01-01T00:00:31Z", "all_renewed": true, "seconds": 2.5}`
	for earlier, passes := range map[string]bool{
		``: true,
		`{"began": "2030-01-01T00:00:01Z", "all_renewed": true, "seconds": 9}`: true,
		`{"began": "2030-01-01T00:00:01Z", "all_renewed": true, "stopped": 1}`: false,
	} {
		process := &library{command: []string{"echo", earlier, failover}}
		require.NoError(t, process.start())
		d, err := disturbanceSince(killed, process)
		process.stop()
		if (err == nil) != passes || passes && d.Seconds != 2.5 {
			t.Errorf("after %s: got %v, error %v", earlier, d, err)
		}
	}
}
