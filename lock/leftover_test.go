package lock

import (
	"fmt"
	"testing"
)

// Each kind of bulk removal takes exactly an entry's allowance at a time, and asks for the next entry
// until it is done. Before rules 4 there is no allowance.
func TestBulkRemovalsAreSpreadOverEntries(t *testing.T) {
	const many, later = 2*RemovalsPerEntry + 3, 2 * GracePeriod
	times := func(n int, command func(b []byte, i int) []byte) (b []byte) {
		for i := range n {
			b = command(b, i)
		}
		return b
	}
	waiters := appendSharers(nil, "k", 1, many, 1)
	wire3Waiters := times(many, func(b []byte, _ int) []byte { return AppendAcquireSet(b, 1, 0, 99_000, 1, keysOf("k")) })
	grants := times(many, func(b []byte, i int) []byte { return AppendAcquire(b, 1, 0, 0, 99, fmt.Append(nil, i)) })
	disconnect := func(table *Table) { table.Apply(later, AppendDisconnect(nil, 1), &discard{}) }
	for name, tc := range map[string]struct {
		batch []byte
		cause func(*Table)
	}{
		"a connection's waiters":      {waiters, disconnect},
		"a connection's grants":       {grants, disconnect},
		"waiters that cannot resume":  {wire3Waiters, func(table *Table) { table.Start(later, table.settings) }},
		"detached waiters over a cap": {waiters, func(table *Table) { s := table.settings; s.MaxWaiters = 0; table.Start(later, s) }},
	} {
		for version, want := range map[uint32]string{ExtendedVersion: "[0]", Version: fmt.Sprint([]int{RemovalsPerEntry + 3, 3, 0})} {
			table := tableOfRules4(func(s *Settings) { s.Version, s.ReleaseOnDisconnect = version, true })
			table.Apply(0, append(AppendAcquire(nil, 2, 0, 0, 99, []byte("k")), tc.batch...), &discard{})
			tc.cause(table)
			var left []int
			for range 4 {
				left = append(left, table.Waiters()+table.Detached()+table.Keys()-1)
				if at, ok := table.NextWait(); !ok || at != later {
					break
				}
				table.Apply(later, nil, &discard{})
			}
			if fmt.Sprint(left) != want {
				t.Errorf("%s, rules %d: the entries leave %v, want %s", name, version, left, want)
			}
		}
	}
}

func TestExpiresAreBoundedInNumberAndWaitedOnesComeFirst(t *testing.T) {
	table := tableOfRules4(func(*Settings) {})
	var batch []byte
	for i, key := range []string{"a", "b", "c", "d", "e"} {
		batch = AppendAcquire(batch, 1, 0, 0, uint16(1+i), []byte(key))
	}
	table.Apply(0, appendSharers(appendSharers(batch, "e", 1, 1, 1), "d", 2, 1, 1), &discard{})
	for onlyWaited, all := range map[bool]string{false: "deabc", true: "de"} {
		for most := range 7 {
			expires, n, _ := table.AppendExpires(nil, 9*second, onlyWaited, most)
			commands, _ := Decode(expires)
			var got string
			for _, c := range commands {
				got += c.Key
			}
			if want := all[:min(most, len(all))]; got != want || n != len(want) {
				t.Errorf("at most %d, only waited %t: got %d, %q; want %q", most, onlyWaited, n, got, want)
			}
		}
	}
}
