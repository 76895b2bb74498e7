package lock

import (
	"fmt"
	"slices"
	"testing"
)

// numberedSet returns size keys, in order, that no other number has.
func numberedSet(number, size int) (keys [][]byte) {
	for i := range size {
		keys = append(keys, fmt.Appendf(nil, "%05d-%02d", number, i))
	}
	return keys
}

// The history adds a record for each key of a set, so under rules 4 an entry counts keys. The set
// that reaches the limit goes whole. Under rules 3 a set counts once, and all these fit into one entry.
func TestAnEntryCountsTheKeysOfTheSetsThatItRemoves(t *testing.T) {
	const size, later = SetMax - 1, 2 * GracePeriod
	const slice = RemovalsPerEntry/size + 1
	const many = 2*slice + 3
	var hold, wait, waitInWire3 []byte
	for i := range many {
		keys := numberedSet(i, size)
		hold = AppendAcquireSet(hold, 2, 0, 0, 999, keys)
		wait = AppendRequest(wait, 1, &Request{Number: uint64(i), WaitMillis: 60_000, LeaseMillis: 9, Limit: 1, Keys: keys})
		waitInWire3 = AppendAcquireSet(waitInWire3, 1, 0, 60_000, 9, keys)
	}
	apply := func(now Time, batch []byte) func(*Table) {
		return func(table *Table) { table.Apply(now, batch, &discard{}) }
	}
	start := func(table *Table) { table.Start(later, table.settings) }
	startWithoutRoom := func(table *Table) { s := table.settings; s.MaxWaiters = 0; table.Start(later, s) }
	for name, tc := range map[string]struct {
		waiters []byte
		cause   func(*Table)
	}{
		"overdue waiters":             {wait, apply(60*second, nil)},
		"lapsed waiters":              {wait, func(table *Table) { start(table); apply(2*later, nil)(table) }},
		"a connection's waiters":      {wait, apply(later, AppendDisconnect(nil, 1))},
		"a connection's grants":       {nil, apply(later, AppendDisconnect(nil, 2))},
		"waiters that cannot resume":  {waitInWire3, start},
		"detached waiters over a cap": {wait, startWithoutRoom},
	} {
		for version, want := range map[uint32][]int{ExtendedVersion: {0}, Version: {slice + 3, 3, 0}} {
			table := tableOfRules4(func(s *Settings) { s.Version, s.ReleaseOnDisconnect = version, true })
			table.Apply(0, slices.Concat(hold, tc.waiters), &discard{})
			keysLeft := func() int { return table.Waiters() + table.Detached() }
			if tc.waiters == nil {
				keysLeft = table.Keys
			}
			tc.cause(table)
			var left []int
			for range 4 {
				left = append(left, keysLeft()/size)
				if at, ok := table.NextWait(); !ok || at > table.now {
					break
				}
				table.Apply(table.now, nil, &discard{})
			}
			if !slices.Equal(left, want) {
				t.Errorf("%s, rules %d: the entries leave %v sets, want %v", name, version, left, want)
			}
		}
	}
}

func TestAnEntryCountsTheKeysOfTheSetsThatItGrantsToSharers(t *testing.T) {
	const size = SetMax - 1
	const slice = SharersPerEntry/size + 1
	const many = 1 + 2*slice + 3 // the first finds its keys free, and so is no sharer
	keys := numberedSet(0, size)
	batch := AppendAcquireSet(nil, 2, 0, 0, 999, keys)
	for number := range uint64(many) {
		batch = AppendRequest(batch, 1, &Request{Number: number, WaitMillis: 60_000, LeaseMillis: 9, Keys: keys})
	}
	for version, want := range map[uint32][]int{ExtendedVersion: {0, 0, 0}, Version: {slice + 3, 3, 0}} {
		table := tableOfRules4(func(s *Settings) { s.Version = version })
		table.Apply(0, batch, &discard{})
		var left []int
		for _, batch := range [][]byte{AppendRelease(nil, 2, 1, keys[0]), nil, nil} {
			table.Apply(0, batch, &discard{})
			left = append(left, table.Waiters()/size)
		}
		if !slices.Equal(left, want) {
			t.Errorf("rules %d: the entries leave %v sets, want %v", version, left, want)
		}
	}
}
