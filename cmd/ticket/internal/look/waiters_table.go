package look

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
)

// keysInCell is how many keys a line of "ticket waiters" names in one place.
const keysInCell = 3

// waiterLine is the positions of one waiter that share a line.
type waiterLine []queued

// waiterTable gives people a line for each waiter. Scripts get one for each position, with spaces only in the last column.
func waiterTable(positions []queued, forPeople bool) *output.Table {
	var t output.Table
	t.Add(output.Bold, "KEY", "POSITION", "WAITED", "LEFT", "LIMIT", "KEYS", "WAITER")
	if forPeople {
		for _, line := range groupByWaiter(positions) {
			line.addTo(&t, output.RoughDuration)
		}
		return &t
	}
	for _, p := range positions {
		waiterLine{p}.addTo(&t, output.InSeconds)
	}
	return &t
}

// groupByWaiter takes positions that are sorted by key. The owner and the connection identify a waiter, unless
// its client reuses owners. So a line never gets a key twice, nor more keys than its waiter has named.
func groupByWaiter(positions []queued) (lines []waiterLine) {
	type identity struct {
		api.Client
		owner uint64
		keys  int
	}
	lineOf := map[identity]int{}
	for _, p := range positions {
		id := identity{p.Client, p.Owner, p.Keys}
		if i, ok := lineOf[id]; ok && len(lines[i]) < p.Keys && lines[i][len(lines[i])-1].Key != p.Key {
			lines[i] = append(lines[i], p)
			continue
		}
		lineOf[id] = len(lines)
		lines = append(lines, waiterLine{p})
	}
	return lines
}

func (l waiterLine) addTo(t *output.Table, showTime func(seconds float64) string) {
	w := l[0]
	style := output.Plain
	left := "forever"
	limit := strconv.Itoa(w.Limit)
	who := listedClient(w.Client, w.HasHolderID)
	if w.RemainingS != nil {
		left = showTime(*w.RemainingS)
	}
	if w.Limit == 0 {
		limit = "shared"
	}
	if w.Take > 0 {
		who += fmt.Sprintf(" (wants %d of %d keys)", w.Take, w.Keys)
	}
	if w.Detached {
		style, who = output.Dim, who+" (away)"
	}
	t.Add(style, l.keys(), l.positions(), showTime(w.WaitedS), left, limit, strconv.Itoa(w.Keys), who+l.reservations())
}

func (l waiterLine) keys() string {
	var words []string
	for _, p := range l[:min(len(l), keysInCell)] {
		words = append(words, output.Printable(p.Key))
	}
	if more := len(l) - len(words); more > 0 {
		words = append(words, fmt.Sprintf("+%d", more))
	}
	return strings.Join(words, " ")
}

// positions is a range if the waiter is further ahead at some keys than at others.
func (l waiterLine) positions() string {
	best, worst := l[0].Position, l[0].Position
	for _, p := range l {
		best, worst = min(best, p.Position), max(worst, p.Position)
	}
	if best == worst {
		return strconv.Itoa(best)
	}
	return fmt.Sprintf("%d-%d", best, worst)
}

func (l waiterLine) reservations() string {
	reserved := slices.DeleteFunc(slices.Clone(l), func(p queued) bool { return !p.Reserves })
	switch {
	case len(reserved) == 0:
		return ""
	case len(l) == 1:
		return " (reserves the key)"
	}
	return " (reserves " + reserved.keys() + ")"
}
