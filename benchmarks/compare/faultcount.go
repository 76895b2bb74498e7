package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// tenure is the time for which one client believed that it held a key. Its ends are readings of monotonicNow.
type tenure struct {
	key      string
	from, to time.Duration
	lost     bool
}

// parseTenures reads what one faultclient has printed up to the time end. Keys that it still holds count as held until then.
func parseTenures(events string, end time.Duration) ([]tenure, error) {
	var tenures []tenure
	held := map[string]int{} // indexes of tenures
	for line := range strings.Lines(events) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var at time.Duration
		var event, key string
		if _, err := fmt.Sscanln(line, &at, &event, &key); err != nil {
			return nil, fmt.Errorf("the event %q: %w", line, err)
		}
		if at > end {
			continue
		}
		i, holds := held[key]
		ends := event == "released" || event == "lost"
		switch {
		case event == "granted" && !holds:
			held[key] = len(tenures)
			tenures = append(tenures, tenure{key: key, from: at, to: end})
		case ends && holds:
			tenures[i].to = at
			tenures[i].lost = event == "lost"
			delete(held, key)
		default:
			return nil, fmt.Errorf("the event %q does not follow from those before it", line)
		}
	}
	return tenures, nil
}

// countOverlaps counts the pairs of tenures in which two clients held one key at once.
func countOverlaps(tenures []tenure) (count int, longest time.Duration) {
	byKey := map[string][]tenure{}
	for _, t := range tenures {
		for _, other := range byKey[t.key] {
			if shared := min(t.to, other.to) - max(t.from, other.from); shared > 0 {
				count++
				longest = max(longest, shared)
			}
		}
		byKey[t.key] = append(byKey[t.key], t)
	}
	return count, longest
}

func countLost(tenures []tenure) (count int) {
	for _, t := range tenures {
		if t.lost {
			count++
		}
	}
	return count
}

// longestGap is the longest time between begin and end in which no tenure began.
func longestGap(tenures []tenure, begin, end time.Duration) (longest time.Duration) {
	times := []time.Duration{begin, end}
	for _, t := range tenures {
		if begin < t.from && t.from < end {
			times = append(times, t.from)
		}
	}
	slices.Sort(times)
	for i := 1; i < len(times); i++ {
		longest = max(longest, times[i]-times[i-1])
	}
	return longest
}

// witness is what one process of clients has seen.
type witness struct {
	role    string
	cutOff  bool // together with the leader
	tenures []tenure
}

// faultFigures sums up a trial whose fault came at begin. Clients that are cut off with the leader cannot keep their locks, so their
// losses count separately. Their overlaps count like any other.
func faultFigures(witnesses []witness, begin, end time.Duration) map[string]any {
	var all, cutOff []tenure
	served := map[string][]tenure{} // by role
	for _, w := range witnesses {
		all = append(all, w.tenures...)
		if w.cutOff {
			cutOff = append(cutOff, w.tenures...)
		} else {
			served[w.role] = append(served[w.role], w.tenures...)
		}
	}
	overlaps, longest := countOverlaps(all)
	return map[string]any{
		"overlaps":           float64(overlaps),
		"longest_overlap_s":  longest.Seconds(),
		"lost":               float64(countLost(all) - countLost(cutOff)),
		"lost_beside_leader": float64(countLost(cutOff)),
		"gap_s":              longestGap(served["call"], begin, end).Seconds(),
		"contended_gap_s":    longestGap(served["contend"], begin, end).Seconds(),
		"calm_gap_s":         longestGap(served["call"], begin-faultCalm, begin).Seconds(),
	}
}
