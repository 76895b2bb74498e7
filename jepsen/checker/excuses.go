package checker

import (
	"cmp"
	"slices"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

const (
	// A stall excuses recoveryPerStall times its length afterwards, up to the slack. The
	// shortest one that is recorded, 100 ms, thus leaves two seconds for an election.
	recoveryPerStall = 20
	// The probe sleeps between its tries, so a stall may have begun earlier than recorded. It
	// also excuses so many times less before it than afterwards.
	recoveryPerLead = 8
)

// excusesOf returns the times in which a sound cluster may fail, sorted and without overlaps:
// after a fault, which may have been healed late, and around a stall of the test machine.
func excusesOf(events []record.Event, slack int64) (merged []history.Interval) {
	var all []history.Interval
	for _, e := range events {
		switch {
		case e.IsFault():
			all = append(all, history.Interval{From: e.From, Until: e.Until + slack})
		case e.Kind == record.StallKind:
			recovery := min(recoveryPerStall*(e.Until-e.From), slack)
			all = append(all, history.Interval{From: e.From - recovery/recoveryPerLead, Until: e.Until + recovery})
		}
	}
	slices.SortFunc(all, func(a, b history.Interval) int { return cmp.Compare(a.From, b.From) })
	for _, span := range all {
		if last := len(merged) - 1; last >= 0 && span.From <= merged[last].Until {
			merged[last].Until = max(merged[last].Until, span.Until)
		} else {
			merged = append(merged, span)
		}
	}
	return merged
}

// touching returns the spans of a list that have a moment in common with span.
func touching(list []history.Interval, span history.Interval) (found []history.Interval) {
	for _, other := range list {
		if other.From <= span.Until && other.Until >= span.From {
			found = append(found, other)
		}
	}
	return found
}

// covered returns how much of span the list covers, whose spans must not overlap.
func covered(list []history.Interval, span history.Interval) (sum int64) {
	for _, other := range list {
		sum += max(0, min(other.Until, span.Until)-max(other.From, span.From))
	}
	return sum
}
