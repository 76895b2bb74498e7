package lock

import (
	"runtime"
	"testing"

	"ticketing/test/kit/need"
)

// many is how many keys a large table has.
func many() int {
	return need.Size(100_000, 1_000_000)
}

// A million leases end in one instant. The Expires come in slices, in order,
// none is forgotten or comes twice, and requests between them are served.
func TestAMillionDeadlinesAtOnce(t *testing.T) {
	need.Slow(t)
	const slice = 4096
	n := many()
	for _, lazy := range []bool{false, true} {
		table := New()
		table.Start(0, roomy(lazy))
		fillAt(table, 0, n, 10)
		now := Time(10_000_000_000)
		table.Apply(now, AppendAcquire(nil, 1, 1, 60, 60, []byte("other")), &discard{})
		other := table.LastToken()
		var last uint64
		for left := n; left > 0; {
			batch, count, _ := table.AppendExpires(nil, now, false, slice, ExpiresBytes)
			if count != min(left, slice) {
				t.Fatalf("%d expires of %d left", count, left)
			}
			last = mustRise(t, batch, last)
			batch = AppendRelease(batch, 1, other, []byte("other"))
			batch = AppendAcquire(batch, 1, 1, 60, 60, []byte("other"))
			var got transcript
			table.Apply(now, batch, &got)
			left -= count
			if len(got) != 2 || table.Keys() != left+1 {
				t.Fatalf("%d keys, want %d; %q", table.Keys(), left+1, got)
			}
			other = table.LastToken()
		}
	}
}

// fillAt makes n held keys in one instant.
func fillAt(table *Table, now Time, n int, lease uint16) {
	var batch []byte
	var key [20]byte
	for i := range n {
		writeKey(key[:], uint64(i))
		batch = AppendAcquire(batch, 1, 7, 0, lease, key[:])
		if len(batch) > 1<<16 || i == n-1 {
			table.Apply(now, batch, &discard{})
			batch = batch[:0]
		}
	}
}

// mustRise checks that the tokens of the expires in batch rise from last on.
func mustRise(t *testing.T, batch []byte, last uint64) uint64 {
	t.Helper()
	commands, err := Decode(batch)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range commands {
		if c.Op != opExpire || c.Token <= last {
			t.Fatalf("%c of token %d after %d", c.Op, c.Token, last)
		}
		last = c.Token
	}
	return last
}

// When many waits end at once, each entry answers a share of them and still applies its
// own commands.
func TestManyWaitsEndAtOnceInSlices(t *testing.T) {
	const n = 3*TimeoutsPerEntry + 100
	table := New()
	table.Start(0, roomy(true))
	batch := AppendAcquire(nil, 1, 0, 0, 60, []byte("a"))
	for i := range uint64(n) {
		batch = AppendAcquire(batch, Conn(i%50), i, 5, 60, []byte("a"))
	}
	table.Apply(0, batch, &discard{})
	now := Time(5_000_000_000)
	var owners ownersOf
	for entries := 1; table.Waiters() > 0; entries++ {
		if at, ok := table.NextWait(); !ok || at > now {
			t.Fatalf("%d wait, the next until %d", table.Waiters(), at)
		}
		before := len(owners)
		table.Apply(now, AppendAcquire(nil, 9, n+1, 0, 60, []byte("a")), &owners)
		if got := len(owners) - before; got != min(TimeoutsPerEntry, n-(entries-1)*TimeoutsPerEntry)+1 {
			t.Fatalf("entry %d ends %d waits", entries, got)
		}
		if owners[len(owners)-1] != n+1 {
			t.Fatal("the command of the entry is not answered last")
		}
		owners = owners[:len(owners)-1]
	}
	for i, owner := range owners {
		if owner != uint64(i) {
			t.Fatalf("owner %d is answered as number %d", owner, i)
		}
	}
}

// ownersOf is a Sink that keeps the owners of those who got T.
type ownersOf []uint64

func (o *ownersOf) Outcome(out *Outcome) {
	if out.Result == TimedOut {
		*o = append(*o, out.Owner)
	}
}

func TestAMillionHeldKeysCostLittle(t *testing.T) {
	n := many()
	before := heapInUse()
	table := New()
	table.Start(0, roomy(true))
	fillAt(table, 0, n, 10)
	perKey := float64(heapInUse()-before) / float64(n)
	t.Logf("%.1f bytes a key", perKey)
	if perKey > 100 {
		t.Errorf("%.1f bytes a key of 20 bytes, want at most 100", perKey)
	}
	runtime.KeepAlive(table)
}

// Many clients put the name of a job into the note, so no two notes are equal.
func TestANoteOfItsOwnCostsLittleAndIsFreed(t *testing.T) {
	need.Slow(t)
	n := many()
	fill := func(noteLen int) (*Table, float64) {
		before := heapInUse()
		table := New()
		table.Start(0, roomy(true))
		var batch []byte
		var key [20]byte
		for i := range uint64(n) {
			writeKey(key[:], i)
			batch = AppendRequest(batch[:0], 1, &Request{Number: i, LeaseMillis: 1, Limit: 1, Keys: [][]byte{key[:]}, Note: key[:noteLen]})
			table.Apply(0, batch, &discard{})
		}
		return table, float64(heapInUse()-before) / float64(n)
	}
	_, plain := fill(0)
	before := heapInUse()
	table, noted := fill(20)
	t.Logf("%.1f bytes a lock, and %.1f with a note", plain, noted)
	if noted-plain > 45 {
		t.Errorf("a note of 20 bytes takes %.1f, want at most 45", noted-plain)
	}
	for table.Keys() > 0 {
		batch, _, _ := table.AppendExpires(nil, second, false, 1000, ExpiresBytes)
		table.Apply(second, batch, &discard{})
	}
	if left := heapInUse() - before; left > 4<<20 || table.notes.texts.Len() > 0 {
		t.Errorf("%d KiB and %d notes are left", left>>10, table.notes.texts.Len())
	}
}

// When a burst is over, its memory goes back, but for a few chunks of each
// container; a table that was small stays small.
func TestTableFreesItsMemoryAfterABurst(t *testing.T) {
	need.Slow(t)
	table := New()
	table.Start(0, roomy(false))
	before := heapInUse()
	fillAt(table, 0, 100_000, 10)
	waitForAll(table, 100_000)
	table.Apply(never-1, nil, &discard{})
	for table.Waiters() > 0 {
		table.Apply(never-1, nil, &discard{})
	}
	for table.Keys() > 0 {
		batch, _, _ := table.AppendExpires(nil, never-1, false, 1000, ExpiresBytes)
		table.Apply(never-1, batch, &discard{})
	}
	left := heapInUse() - before
	t.Logf("%d KiB are left", left>>10)
	if left > 5<<20 {
		t.Errorf("%d KiB are left of a burst", left>>10)
	}
	runtime.KeepAlive(table)
}

// waitForAll lets an acquire wait for each of n held keys.
func waitForAll(table *Table, n int) {
	var batch []byte
	var key [20]byte
	for i := range n {
		writeKey(key[:], uint64(i))
		batch = AppendAcquire(batch, Conn(i%1000), 7, 5, 10, key[:])
	}
	table.Apply(table.now, batch, &discard{})
}
