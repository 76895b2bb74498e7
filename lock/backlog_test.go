package lock

import (
	"fmt"
	"testing"
)

// One entry does a bounded amount of work. These rules are about the backlog that this leaves, and
// about the counts and orders that keep that work small.

func TestWaitersBehindAnOverdueRequestAreServedBeforeItsRepeatIsDecided(t *testing.T) {
	table := tableOfRules4(func(*Settings) {})
	b := AppendAcquire(nil, 1, 1, 0, 60, []byte("other"))
	for range TimeoutsPerEntry { // these use up the entry's timeouts
		b = AppendAcquire(b, 1, 1, 1, 60, []byte("other"))
	}
	writer := Request{Number: 2, WaitMillis: 2000, LeaseMillis: 60_000, Limit: 1, Keys: keysOf("k")}
	b = AppendRequest(appendSharers(b, "k", 1, 1, 0), 1, &writer)
	table.Apply(0, appendSharers(b, "k", 3, 1, 0), &discard{})

	// As a reader that does not wait, the repeat gets in only if the queue is empty by then.
	repeat := Request{Number: 2, Try: 1, LeaseMillis: 60_000, Keys: keysOf("k")}
	table.Apply(2*second, AppendRequest(nil, 1, &repeat), &discard{})
	if got := holdersOf(table, "k"); got != 3 {
		t.Errorf("%d readers hold the key, want 3", got)
	}
}

func TestDetachedWaitersAboveTheirCapLeaveLessRoomForNewOnes(t *testing.T) {
	const room, surplus = 10, 3
	const trimmed = 2 * RemovalsPerEntry // by the leader's first entry, and by the next
	table := tableOfRules4(func(*Settings) {})
	table.Apply(0, appendSharers(nil, "k", 1, 1+trimmed+room+surplus, 1), &discard{})
	lower := table.settings
	lower.MaxWaiters = room
	table.Start(0, lower)
	table.Apply(0, appendSharers(nil, "k", 1<<20, room, 1), &discard{})
	if table.Detached() != room+surplus || table.Waiters() != room-surplus {
		t.Errorf("%d waiters were admitted beside %d detached ones", table.Waiters(), table.Detached())
	}
}

// A disconnect may stop halfway, so all replicas must agree on which waiters go first.
func TestTheWaitersOfAConnectionAreInTheOrderOfArrivalHoweverTheyWereResumed(t *testing.T) {
	table := tableOfRules4(func(*Settings) {})
	table.Apply(0, appendSharers(nil, "k", 1, 4, 1), &discard{})
	table.Start(0, table.settings)
	for _, number := range []uint64{4, 2, 3} {
		again := Request{Number: number, Try: 1, WaitMillis: WaitForever, LeaseMillis: 60_000, Limit: 1, Keys: keysOf("k")}
		table.Apply(0, AppendRequest(nil, 2, &again), &discard{})
	}
	if table.waiters.firstOf(1) != 0 {
		t.Error("a connection has the waiter of another")
	}
	for _, step := range []struct{ first, withdrawn uint64 }{{2, 2}, {3, 4}, {3, 3}} {
		if id := table.waiters.firstOf(2); id == 0 || table.waiters.At(id).owner != step.first {
			t.Fatalf("request %d is not the first before %d is withdrawn", step.first, step.withdrawn)
		}
		table.Apply(0, AppendWithdraw(nil, 2, step.withdrawn, []byte("k")), &discard{})
	}
}

func TestExpiresStopOnceTheyFillTheirBytes(t *testing.T) {
	const each = 128
	table, fit := tableOfRules4(func(*Settings) {}), ExpiresBytes/each
	width := each + 1 - len(AppendExpire(nil, 1, []byte("k")))
	var b []byte
	for i := range fit + 1 {
		b = AppendAcquire(b, 1, 1, 0, 1, fmt.Appendf(nil, "%0*d", width, i))
	}
	table.Apply(0, b, &discard{})
	if batch, n, _ := table.AppendExpires(nil, second, false, fit+1, ExpiresBytes); n != fit || len(batch) != ExpiresBytes {
		t.Errorf("%d Expires of %d bytes, want %d of %d", n, len(batch), fit, ExpiresBytes)
	}
}

func TestAPlaceWhoseLeaseEndsInTheInstantOfACountCanBeTakenOver(t *testing.T) {
	table := tableOfRules4(func(s *Settings) { s.TakeOverExpired = true })
	b := appendSharers(nil, "k", 1, 2, 3)
	for _, r := range []Request{
		{Number: 3, Limit: 2, LeaseMillis: 1}, // its refusal counts the expired holders
		{Number: 4, Limit: 3, LeaseMillis: 0},
		{Number: 5, Limit: 3, LeaseMillis: 1},
	} {
		r.Keys = keysOf("k")
		b = AppendRequest(b, 1, &r)
	}
	table.Apply(second, b, &discard{})
	if table.grants.ofRequest(3) != 0 || table.grants.ofRequest(5) == 0 {
		t.Error("the place does not go to the first request after the end of the lease")
	}
}
