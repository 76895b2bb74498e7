package lock

import (
	"slices"
	"testing"
)

func tableOfRules4(change func(*Settings)) *Table {
	s := roomy(false)
	s.Version, s.TokenSeed = ReleaseLaterVersion, 0
	change(&s)
	table := New()
	table.Start(0, s)
	return table
}

// Each round hands the key to readers that have queued behind a writer, and no cap applies to a hand-off.
func TestTheCapsBoundWhatReadersCanHold(t *testing.T) {
	const keys, waiters = 10, 100
	table := tableOfRules4(func(s *Settings) { s.MaxKeys, s.MaxWaiters = keys, waiters })
	table.Apply(0, appendSharers(nil, "k", 0, 1, 0), &discard{})
	for round := uint64(1); round < 10; round++ {
		writer := 1000 * round
		batch := appendSharers(appendSharers(nil, "k", writer, 1, 1), "k", writer+1, waiters, 0)
		table.Apply(0, AppendWithdraw(batch, 1, writer, []byte("k")), &discard{})
	}
	if held := table.Keys(); held < waiters || held > keys+waiters {
		t.Errorf("%d holds under caps of %d and %d", held, keys, waiters)
	}
}

func TestADoneGrantCountsAsReleasedAtItsDeadline(t *testing.T) {
	table, key := tableOfRules4(func(*Settings) {}), []byte("k")
	var watched []EndReason
	table.Watch("k", func(c Change) { watched = append(watched, c.Ended) })
	table.Apply(0, AppendReleaseLater(AppendAcquire(nil, 1, 1, 0, 60, key), 1, 1, 2000, key), &discard{})
	batch, n, done := table.AppendExpires(nil, 9*second, false, 10, ExpiresBytes)
	table.Apply(9*second, batch, &discard{})
	var ends []End
	table.History("k", func(e *End) bool {
		ends = append(ends, *e)
		return true
	})
	if n != 1 || done != 1 || !slices.Equal(watched, []EndReason{0, EndReleased}) || table.Stats().Held.Seconds != 2 {
		t.Errorf("%d Expires, %d of them done; the watcher saw %v; held for %v s", n, done, watched, table.Stats().Held.Seconds)
	}
	if len(ends) != 1 || ends[0].Reason != EndReleased || ends[0].Ended != 2*second {
		t.Errorf("the history is %+v", ends)
	}
}

func TestAGrantOfRules2CanBeReleasedLater(t *testing.T) {
	table, key := tableOfRules4(func(s *Settings) { s.Version = BaseVersion }), []byte("k")
	table.Apply(0, AppendAcquire(nil, 1, 1, 0, 60, key), &discard{})
	if err := table.Upgrade(ReleaseLaterVersion); err != nil {
		t.Fatal(err)
	}
	table.Apply(0, AppendReleaseLater(nil, 1, 1, 5, key), &discard{})
	if h, _ := copyOf(t, table).Find("k"); !h.Done || h.Deadline != 5*millisecond {
		t.Errorf("after a snapshot the holder is %+v", h)
	}
}

func TestCommandsOfRules4PanicUnderRules3(t *testing.T) {
	for _, command := range [][]byte{
		AppendReleaseLater(nil, 1, 1, 1, []byte("k")),
		AppendRequest(nil, 1, &Request{Keys: keysOf("k"), Detailed: true}),
		AppendRequest(nil, 1, &Request{Keys: keysOf("k"), CallID: CallID{1}}),
	} {
		table := tableOfRules4(func(s *Settings) { s.Version = ExtendedVersion })
		mustPanic(t, func() { table.Apply(0, command, &discard{}) }, "version 3")
	}
}

// tableOfEveryRules4Record has a done grant, a call ID, a detailed waiter and a closing connection.
func tableOfEveryRules4Record() *Table {
	table := tableOfRules4(func(*Settings) {})
	b := AppendReleaseLater(AppendAcquire(nil, 1, 1, 0, 60, []byte("a")), 1, 1, 5, []byte("a"))
	b = AppendRequest(b, 1, &Request{Number: 2, LeaseMillis: 50, Limit: 1, Keys: keysOf("b"), CallID: CallID{1, 15: 2}})
	b = AppendRequest(b, 2, &Request{Number: 3, WaitMillis: 60, LeaseMillis: 50, Limit: 1, Keys: keysOf("b"), Detailed: true})
	table.Apply(0, b, &discard{})
	table.closing = []Conn{2}
	return table
}

func TestEveryBitOfASnapshotOfRules4Counts(t *testing.T) {
	checkEveryBit(t, tableOfEveryRules4Record())
}

func checkEveryBit(t *testing.T, table *Table) {
	good := records(table)
	if _, err := restore(good...); err != nil {
		t.Fatal(err)
	}
	for i := 1; i < len(good); i++ { // the header is as in rules 3
		for bit := range 8 * len(good[i]) {
			good[i][bit/8] ^= 1 << (bit % 8)
			if _, err := restore(good...); err == nil {
				t.Errorf("bit %d of record %d, %x, was flipped unnoticed", bit, i, good[i])
			}
			good[i][bit/8] ^= 1 << (bit % 8)
		}
	}
}
