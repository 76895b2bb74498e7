package lock

import (
	"fmt"
	"slices"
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
			expires, n, _ := table.AppendExpires(nil, 9*second, onlyWaited, most, ExpiresBytes)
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

// results are those of the outcomes for one connection.
type results struct {
	conn Conn
	got  []Result
}

func (r *results) Outcome(o *Outcome) {
	if o.Conn == r.conn {
		r.got = append(r.got, o.Result)
	}
}

func expectResults(t *testing.T, table *Table, now Time, batch []byte, conn Conn, want ...Result) {
	t.Helper()
	r := results{conn: conn}
	if table.Apply(now, batch, &r); !slices.Equal(r.got, want) {
		t.Errorf("connection %d gets the results %d, want %d", conn, r.got, want)
	}
}

// A waiter that an entry had no time to remove has lost its position all the same.
func TestAWaiterThatIsLeftOverCannotBeResumed(t *testing.T) {
	const last, later = TimeoutsPerEntry + 1, 2 * GracePeriod
	key := []byte("k")
	table := tableOfRules4(func(*Settings) {})
	table.Apply(0, appendSharers(AppendAcquire(nil, 1, 0, 0, 99, key), "k", 1, last, 1), &discard{})
	table.Start(0, table.settings)
	repeat := Request{Number: last, Try: 1, WaitMillis: WaitForever, LeaseMillis: 9, Limit: 1, Keys: keysOf("k")}
	expectResults(t, table, later, AppendRequest(nil, 2, &repeat), 2)
	if s := table.Stats(); s.PositionsResumed != 0 || s.PositionsGivenUp != last || table.Waiters() != 1 || table.Arrivals() != last+1 {
		t.Errorf("after the grace period: %d resumed, %d given up, %d waiting", s.PositionsResumed, s.PositionsGivenUp, table.Waiters())
	}

	table = tableOfRules4(func(*Settings) {})
	batch := AppendAcquire(nil, 1, 0, 0, 99, key)
	for owner := range uint64(last) {
		batch = AppendAcquire(batch, 1, 1+owner, 1, 9, key)
	}
	table.Apply(0, batch, &discard{})
	table.Start(0, table.settings)
	expectResults(t, table, second, AppendAcquire(nil, 2, last, 9, 9, key), 2)
	if s := table.Stats(); s.PositionsResumed != 0 || s.PositionsGivenUp != last {
		t.Errorf("after its wait: %d resumed, %d given up", s.PositionsResumed, s.PositionsGivenUp)
	}
}

func TestWhatIsLeftOfAClosingConnectionGetsNoOutcomeAndNoRenewal(t *testing.T) {
	const many = 2*RemovalsPerEntry + 1
	table := tableOfRules4(func(s *Settings) { s.ReleaseOnDisconnect = true })
	batch := appendSharers(AppendAcquire(nil, 1, 0, 0, 99, []byte("k")), "k", 1, many, 1)
	table.Apply(0, AppendAcquire(batch, 1, 0, 1, 9, []byte("k")), &discard{})
	expectResults(t, table, 0, AppendKeep(AppendDisconnect(nil, 1), 2, 1, 99, []byte("k")), 2, NotHeld)
	expectResults(t, table, second, nil, 1)
}

func TestAWaiterBehindMoreOverdueOnesThanAnEntryRemovesIsGrantedByTheNext(t *testing.T) {
	key := []byte("k")
	table := tableOfRules4(func(*Settings) {})
	batch := AppendAcquire(nil, 1, 0, 0, 99, key)
	for i := range 3 * TimeoutsPerEntry { // the later they come, the earlier they time out
		batch = AppendAcquireSet(batch, 1, 0, uint32(20_000-i), 9, keysOf("k"))
	}
	table.Apply(0, AppendAcquire(batch, 2, 0, 99, 9, key), &discard{})
	expectResults(t, table, 20*second, AppendRelease(nil, 1, 1, key), 2)
	expectResults(t, copyOf(t, table), 20*second, nil, 2, Granted)
}

func TestAnEntryGoesOnAtOnlySoManyPausedKeys(t *testing.T) {
	for version, left := range map[uint32]int{ExtendedVersion: 0, Version: 2} {
		table := tableOfRules4(func(s *Settings) { s.Version = version })
		for i := range SharersPerEntry + 2 {
			table.handOffs.paused.ReplaceOrInsert(fmt.Sprint(i), struct{}{})
		}
		if table.Apply(0, nil, &discard{}); table.handOffs.paused.Len() != left {
			t.Errorf("rules %d: %d keys are still paused", version, table.handOffs.paused.Len())
		}
	}
}

// The disconnect uses up one allowance, and leaves one waiter more to remove than the next covers.
func TestALeadersFirstEntryHasAnAllowanceOfItsOwn(t *testing.T) {
	table := tableOfRules4(func(*Settings) {})
	batch := appendSharers(AppendAcquire(nil, 2, 0, 0, 99, []byte("k")), "k", 1, RemovalsPerEntry, 1)
	table.Apply(0, AppendDisconnect(AppendAcquireSet(batch, 2, 0, 99_000, 9, keysOf("k")), 1), &discard{})
	s := table.settings
	s.MaxWaiters = 0
	if table.Start(0, s); table.Detached() != 1 {
		t.Errorf("%d waiters are left", table.Detached())
	}
}
