package look

import (
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/test/kit/require"
)

func TestAStorySaysWhatItLeavesOut(t *testing.T) {
	then := time.Now()
	story := api.Story{
		Holds: []api.EndedLock{{EndedAt: then}}, MoreHolds: true,
		CompleteSince: api.Reach{Refusals: then.Add(-time.Hour), HoldsInTheWay: then.Add(-time.Hour), Holds: then},
	}
	require.Lines(t, strings.Join(storyRemarks(&story, time.Time{}), "\n"),
		"holds before "+localTime(then)+" are not shown", "; refusals since "+localTime(then.Add(-time.Hour)))
}
