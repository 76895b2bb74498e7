package lock

import (
	"fmt"
	"runtime"
	"testing"

	"ticketing/test/kit/need"
)

// bytesPerLock returns the memory that each of n locks takes under rules 5. acquire appends the commands for one.
func bytesPerLock(n int, acquire func(b []byte, number uint64, key []byte) []byte) int {
	before := heapInUse()
	table := tableOfRules5()
	var batch []byte
	var key [20]byte
	for i := range uint64(n) {
		writeKey(key[:], i)
		batch = acquire(batch[:0], i, key[:])
		table.Apply(0, batch, &discard{})
	}
	perLock := int(heapInUse()-before) / table.Keys()
	runtime.KeepAlive(table)
	return perLock
}

// The bound is what as many locks took without holder IDs.
func TestAPlainLockPaysNoMemoryForRules5(t *testing.T) {
	const most = 96
	got := bytesPerLock(100_000, func(b []byte, number uint64, key []byte) []byte { return AppendAcquire(b, 1, number, 0, 60, key) })
	t.Logf("%d bytes", got)
	if got > most {
		t.Errorf("a plain lock takes %d bytes, want at most %d", got, most)
	}
}

// Each job has come on a connection of its own, and has sent its ID as the note. The indexes grow by
// doubling, and at this size they have just done so.
func TestALockWithAHolderIDTakesAtMost500Bytes(t *testing.T) {
	need.Slow(t)
	for _, length := range []int{20, NoteMax} {
		got := bytesPerLock(31_000, func(b []byte, number uint64, key []byte) []byte {
			id := fmt.Appendf(nil, "%0*d", length, number)
			b = AppendIdentify(b, 1, fmt.Sprint("192.0.2.1:", 10_000+number), "team")
			return AppendRequest(b, 1, &Request{
				Number: number, LeaseMillis: 60_000, Limit: 1, Keys: [][]byte{key}, Note: id, Take: 1, Holder: HashHolder("team", id),
			})
		})
		t.Logf("%d bytes with a note of %d", got, length)
		if got > 500 {
			t.Errorf("a lock with a note of %d bytes takes %d", length, got)
		}
	}
}
