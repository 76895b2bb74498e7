package lock

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

// killedRow returns a table in which the holder of "k", with token 1, has so many waiters on conns connections
// from 10 on, and then one on connection 2. The batch disconnects the former.
func killedRow(waiters, conns int) (table *Table, kill []byte) {
	table = New()
	table.Start(0, Settings{Version: Version, MaxKeys: 10, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 20})
	batch := AppendAcquire(nil, 1, 0, 0, 999, []byte("k"))
	for i := range waiters {
		batch = waitFor(batch, Conn(10+i%conns), uint64(1+i), 0)
	}
	table.Apply(GracePeriod, waitFor(batch, 2, 1<<40, 0), &discard{})
	for i := range conns {
		kill = AppendDisconnect(kill, Conn(10+i))
	}
	return table, kill
}

func waitFor(b []byte, conn Conn, number uint64, try uint16) []byte {
	return AppendRequest(b, conn, &Request{Number: number, Try: try, WaitMillis: WaitForever, LeaseMillis: 999_000, Limit: 1, Keys: keysOf("k")})
}

// grantsTo are the connections that have been granted a key.
type grantsTo []Conn

func (g *grantsTo) Outcome(o *Outcome) {
	if o.Result == Granted {
		*g = append(*g, o.Conn)
	}
}

// applyLeftOvers applies batch, and then empty entries for as long as the table asks for them at once. It fails if
// one entry sends away and removes more waiters than it may.
func applyLeftOvers(t *testing.T, table *Table, now Time, batch []byte, sink Sink) {
	t.Helper()
	// Sending a waiter away takes one step off this, and so does its removal.
	stepsLeft := func() int { return 2*table.Waiters() - table.waiters.away.Len() }
	for at, ok := now, true; ok && at <= now; at, ok = table.NextWait() {
		before := stepsLeft()
		table.Apply(now, batch, sink)
		batch = nil
		if steps := before - stepsLeft(); steps > RemovalsPerEntry+2 { // the live waiter's grant counts for two
			t.Fatalf("one entry has taken %d steps", steps)
		}
	}
}

func TestNoEntryDoesMoreThanItsShareOfARowOfKilledWaiters(t *testing.T) {
	waiters := 100_000
	if testing.Short() {
		waiters = 3 * RemovalsPerEntry
	}
	release := AppendRelease(nil, 1, 1, []byte("k"))
	for _, conns := range []int{1, waiters} {
		for name, pause := range map[string]Time{"the key is released meanwhile": 0, "they are away": 1, "their time is over": AwayTime} {
			t.Run(fmt.Sprint(name, ", on ", conns), func(t *testing.T) {
				table, kill := killedRow(waiters, conns)
				var granted grantsTo
				if pause == 0 {
					applyLeftOvers(t, table, GracePeriod, append(kill, release...), &granted)
				} else {
					applyLeftOvers(t, table, GracePeriod, kill, &granted)
					applyLeftOvers(t, table, GracePeriod+pause, release, &granted)
				}
				if fmt.Sprint(granted) != "[2]" || table.LastToken() != 2 || table.Waiters() != 0 {
					t.Errorf("connections %v were granted, up to token %d, and %d wait", granted, table.LastToken(), table.Waiters())
				}
				equalDigests(t, "restored", table, copyOf(t, table))
			})
		}
	}
}

func TestAFullMemoryKeepsTheFrontOfARowUntilItIsOld(t *testing.T) {
	table, kill := killedRow(DepartedMax+1, 1)
	applyLeftOvers(t, table, GracePeriod, kill, &discard{})
	departure := GracePeriod + AwayTime
	applyLeftOvers(t, table, departure, nil, &discard{})
	remembered := func(numbers ...uint64) (found []bool) {
		for _, n := range numbers {
			found = append(found, table.departed.byNumber[n] != 0)
		}
		return found
	}
	if got := remembered(1, DepartedMax, DepartedMax+1); fmt.Sprint(got) != "[true true false]" {
		t.Errorf("the first, the last that fits and the next are remembered: %v", got)
	}

	const early, late = 1 << 41, 1 << 42
	departAt := func(now Time, number uint64) {
		table.Apply(now, AppendDisconnect(waitFor(nil, GatewayConn|1, number, 0), GatewayConn|1), &discard{})
	}
	departAt(departure+departedKeptFor-1, early)
	departAt(departure+departedKeptFor, late)
	if got := remembered(early, late, 1, 2); fmt.Sprint(got) != "[false true false true]" {
		t.Errorf("the early and the late newcomer, and the two oldest are remembered: %v", got)
	}
}

// The sum covers all outcomes, digests and snapshots. A change of it needs new rules.
func TestRules7AreUnchanged(t *testing.T) {
	need.Slow(t)
	sum := sha256.New()
	var away, returned, jobs int // after so many entries
	for seed := range uint64(20) {
		w := newPinnedWalk(seed)
		for i := range 240 {
			e := w.pinnedEntry(i, func(s *Settings) {
				s.Version, s.ReleaseOnDisconnect = AwayVersion, seed%4 == 0
				s.MaxKeys *= 4
				s.MaxWaiters *= 4
			})
			if w.IntN(3) == 0 {
				e.batch = AppendDisconnect(e.batch, Conn(1+w.IntN(w.conns)))
			}
			applyAndSum(sum, w.table, e)
			away += min(1, w.table.waiters.away.Len())
			jobs += min(1, len(w.table.departed.byJob))
			if last := w.table.waiters.all.Last; last != 0 && w.table.waiters.At(last).firstArrival != w.table.waiters.At(last).arrival() {
				returned++
			}
		}
	}
	if min(away, returned, jobs) < 20 {
		t.Errorf("a waiter is away after %d entries, has returned after %d, and a job has departed after %d", away, returned, jobs)
	}
	if got, want := fmt.Sprintf("%x", sum.Sum(nil)[:16]), "2cb61d07c8f1e210fa8757b264d103c4"; got != want {
		t.Errorf("the sum is %s, want %s", got, want)
	}
}

// Two waiters with one rank would hide each other in their queue, so a restore must refuse them before it sees the digest.
func TestASnapshotWithARankOrARequestTwiceIsRefused(t *testing.T) {
	table, kill := killedRow(3, 3)
	table.Apply(GracePeriod, kill, &discard{})
	table.Apply(GracePeriod+AwayTime, waitFor(nil, 3, 1, 1), &discard{})
	// The records of requests 2 and 3 are followed by the live waiter with arrival 4, and request 1 with its first arrival.
	const number, arrival, firstArrival = 1, 1 + 2*8, 1 + 4*8 + 4 + 2*8
	for name, c := range map[string]struct {
		kind  byte
		at    int
		value uint64
		want  string
	}{
		"two records with one request":        {recordDeparted, number, 3, "departed waiter"},
		"two records with one rank":           {recordDeparted, arrival, 3, "departed waiter"},
		"a record with a future rank":         {recordDeparted, arrival, 6, "departed waiter"},
		"a record with a waiter's request":    {recordDeparted, number, 1, "twice"},
		"a record with a waiter's rank":       {recordDeparted, arrival, 4, "broken waiter"},
		"a returned waiter with a record's":   {recordAbsentWaiter, firstArrival, 2, "broken waiter"},
		"a returned waiter with a waiter's":   {recordAbsentWaiter, firstArrival, 4, "broken waiter"},
		"a returned waiter with a later rank": {recordAbsentWaiter, firstArrival, 6, "broken waiter"},
	} {
		chunks := records(table)
		i := slices.IndexFunc(chunks, func(record []byte) bool { return record[0] == c.kind })
		binary.BigEndian.PutUint64(chunks[i][c.at:], c.value)
		if _, err := Restore(chunks); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
