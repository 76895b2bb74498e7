package lock

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"ticketing/test/kit/need"
)

// The sum covers outcomes, digests and snapshots. Members that disagree about any of them cannot form
// a cluster, so a change that alters the sum needs a new Version, not a new sum.
func TestRules4AreUnchanged(t *testing.T) {
	need.Slow(t)
	sum := sha256.New()
	for seed := range uint64(20) {
		w := newPinnedWalk(seed)
		for i := range 120 {
			e := w.pinnedEntry(i, func(s *Settings) {
				s.Version, s.RaiseTokens, s.GrantAfter = ReleaseLaterVersion, w.IntN(2) == 0, Time(seed%3)*5*second
				if i == 0 && seed%4 == 0 { // the switch has a history to move to the shelves
					s.Version, s.RaiseTokens, s.GrantAfter = ExtendedVersion, false, 0
				}
			})
			if w.table.bounded() && w.IntN(10) == 0 {
				e.batch = AppendRejection(e.batch, 1, w.set(), nil)
			}
			applyAndSum(sum, w.table, e)
		}
	}
	table := New()
	for _, e := range entriesAtTheLimitsOfRules4() {
		applyAndSum(sum, table, e)
	}
	if reach := table.Reach("", everyKey); reach.Refusals == 0 {
		t.Error("the history has forgotten no refusal")
	}
	if got, want := fmt.Sprintf("%x", sum.Sum(nil)[:16]), "239d91a936bf68f5c951a9695d61497f"; got != want {
		t.Errorf("the sum is %s, want %s", got, want)
	}
}

// entriesAtTheLimitsOfRules4 is a log whose key sets exceed each limit on the work of an entry, and
// overfill the history with refusals and with ends.
func entriesAtTheLimitsOfRules4() []entry {
	const size = SetMax - 1
	const many = 3 * RemovalsPerEntry / size
	s := Settings{Version: ReleaseLaterVersion, MaxKeys: 1 << 20, MaxWaiters: 1 << 20, MaxWaitersPerKey: 1 << 20, ReleaseOnDisconnect: true}
	var hold, waitBriefly, waitLong, read []byte
	for i := range many {
		request := func(b []byte, round uint64, waitMillis uint32, limit uint16, keys [][]byte) []byte {
			return AppendRequest(b, 1, &Request{Number: round<<32 + uint64(i), WaitMillis: waitMillis, LeaseMillis: 9, Limit: limit, Keys: keys})
		}
		hold = AppendAcquireSet(hold, 2, 0, 0, 999, numberedSet(i, size))
		waitBriefly = request(waitBriefly, 1, 1000, 1, numberedSet(i, size))
		read = request(read, 2, WaitForever, 0, numberedSet(0, size))
		waitLong = request(waitLong, 3, WaitForever, 1, numberedSet(0, size))
	}
	const gone, lapsed = 2 * GracePeriod, 4 * GracePeriod
	return []entry{
		{start: &s}, {batch: hold}, {batch: waitBriefly}, {now: second}, {now: second}, {now: second, batch: read},
		{now: gone, batch: AppendDisconnect(nil, 2)}, {now: gone}, {now: gone}, {now: gone, batch: waitLong},
		{now: gone, start: &s}, {now: lapsed, batch: AppendDrain(nil)},
	}
}
