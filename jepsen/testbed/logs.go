package testbed

import (
	"strings"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
)

// maxLogDelay is how long a line may take to arrive. A larger difference comes from a
// step of the wall clock.
const maxLogDelay = 30 * time.Second

// LogsSince returns the output of all nodes on the clock of a run that began at start.
func (g *Cluster) LogsSince(start time.Time) (lines []record.LogLine) {
	for n := 1; n <= len(g.machines); n++ {
		for _, line := range g.LogLines(n) {
			lines = append(lines, record.LogLine{At: int64(writtenAt(line).Sub(start)), Node: n, Text: strings.TrimSuffix(line.Text, "\n")})
		}
	}
	return lines
}

// writtenAt works back from a line's arrival, which is on the monotonic clock and is
// known even for a line without a time, such as one of a panic.
func writtenAt(line cluster.Line) time.Time {
	stamp, _, _ := strings.Cut(strings.TrimPrefix(line.Text, "time="), " ")
	logged, err := time.Parse(time.RFC3339, stamp)
	if delay := line.Arrived.Sub(logged); err == nil && delay > 0 && delay < maxLogDelay {
		return line.Arrived.Add(-delay)
	}
	return line.Arrived
}
