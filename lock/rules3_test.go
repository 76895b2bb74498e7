package lock

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"testing"

	"ticketing/test/kit/need"
)

// applyAndSum adds to sum the outcomes of e, and the snapshot after it, which has the digest.
func applyAndSum(sum hash.Hash, table *Table, e entry) {
	var outcomes transcript
	e.applyTo(table, &outcomes)
	snapshot, _ := table.Snapshot().Next(1 << 24)
	at, due := table.NextWait()
	fmt.Fprintf(sum, "%s %s %d %d %t", outcomes, snapshot, table.Reserved(), at, due)
}

// The sum was computed by the table of release 1.1.0, from the same commands, so members that
// run that program agree with this one until rules 4 are active.
func TestRules3BehaveAsInRelease110(t *testing.T) {
	need.Slow(t)
	sum := sha256.New()
	for seed := range uint64(50) {
		w := newPinnedWalk(seed)
		for i := range 200 {
			e := w.pinnedEntry(i, func(s *Settings) { s.Version, s.TokenSeed = ExtendedVersion, 0 })
			applyAndSum(sum, w.table, e)
		}
	}
	table := New()
	for _, e := range entriesThatRules4Slice() {
		applyAndSum(sum, table, e)
	}
	if got, want := fmt.Sprintf("%x", sum.Sum(nil)[:16]), "24eea19cd4b08c9abaf0014caf911b9b"; got != want {
		t.Errorf("the sum is %s, want %s", got, want)
	}
}

// entriesThatRules4Slice is a log of rules 3 in which single entries pause thousands of keys, and
// remove thousands of waiters and grants.
func entriesThatRules4Slice() []entry {
	const many = 2*SharersPerEntry + 10
	s := Settings{Version: ExtendedVersion, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 20, ReleaseOnDisconnect: true}
	var hold, read, release, crowd []byte
	for i := range uint64(many) {
		key := fmt.Append(nil, i)
		hold, release = AppendAcquire(hold, 2, 0, 0, 99, key), AppendRelease(release, 2, 1+i, key)
		read = appendSharers(read, string(key), 2*i, 2, 0)
		crowd = AppendAcquire(AppendAcquireSet(crowd, 3, 0, 99_000, 99, keysOf("k")), 3, 0, 99, 99, []byte("k"))
	}
	return []entry{
		{start: &s}, {batch: hold}, {batch: read}, {batch: release}, {}, {batch: AppendDisconnect(nil, 1)},
		{batch: crowd}, {start: &s}, {now: 2 * GracePeriod, batch: AppendDrain(nil)},
	}
}
