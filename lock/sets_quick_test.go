package lock

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// audience models clients that acquire keys and key sets and release them all. No wait or
// lease expires. It trusts only outcomes, not the table's listings.
type audience struct {
	t       rapid.TB
	table   *Table
	asked   map[uint64][]string // by owner, which is the order of asking
	waiting []uint64            // owners, in that order
	holder  map[string]uint64   // by key: the owner
	tokens  map[uint64]uint64   // by owner that holds
}

func newAudience(t rapid.TB, lazy bool) *audience {
	c := &audience{t: t, table: New(), asked: map[uint64][]string{}, holder: map[string]uint64{}, tokens: map[uint64]uint64{}}
	c.table.Start(0, roomy(lazy))
	return c
}

// Outcome checks that a grant covers all requested keys, and none that is held or has an
// earlier waiter.
func (c *audience) Outcome(o *Outcome) {
	if o.Result == Released {
		return
	}
	if o.Result != Granted || o.Keys != len(c.asked[o.Owner]) || string(o.Key) != c.asked[o.Owner][0] {
		c.t.Fatalf("%d receives %+v, asked for %q", o.Owner, *o, c.asked[o.Owner])
	}
	position := slices.Index(c.waiting, o.Owner)
	if position < 0 {
		c.t.Fatalf("%d is granted something and does not wait", o.Owner)
	}
	c.waiting = slices.Delete(c.waiting, position, position+1)
	for _, key := range c.asked[o.Owner] {
		if other, held := c.holder[key]; held {
			c.t.Fatalf("%d is granted %q, which %d holds", o.Owner, key, other)
		}
		for _, earlier := range c.waiting[:position] {
			if slices.Contains(c.asked[earlier], key) {
				c.t.Fatalf("%d is granted %q, for which %d waits longer", o.Owner, key, earlier)
			}
		}
		c.holder[key] = o.Owner
	}
	c.tokens[o.Owner] = o.Token
}

// ask lets a new owner ask for keys.
func (c *audience) ask(keys []string) {
	owner := uint64(len(c.asked) + 1)
	c.asked[owner] = keys
	c.waiting = append(c.waiting, owner)
	b := AppendAcquireSet(nil, Conn(owner), owner, 1<<31, 65535, keysOf(keys...))
	if len(keys) == 1 && owner%2 == 0 {
		b = AppendAcquire(nil, Conn(owner), owner, 65535, 65535, []byte(keys[0]))
	}
	c.table.Apply(c.table.now+1, b, c)
	c.check()
}

// giveBack lets an owner release what it holds.
func (c *audience) giveBack(owner uint64) {
	keys := c.asked[owner]
	for _, key := range keys {
		delete(c.holder, key)
	}
	token := c.tokens[owner]
	delete(c.tokens, owner)
	c.table.Apply(c.table.now+1, AppendReleaseSet(nil, 0, owner, token, keysOf(keys...)), c)
	c.check()
}

// check fails if a waiter could have been granted. So while anybody waits somebody holds,
// and there is no deadlock.
func (c *audience) check() {
	c.table.checkNow()
	claimed := map[string]bool{}
	for _, owner := range c.waiting {
		blocked := false
		for _, key := range c.asked[owner] {
			_, held := c.holder[key]
			blocked = blocked || held || claimed[key]
			claimed[key] = true
		}
		if !blocked {
			c.t.Fatalf("%d waits for %q, which it could have", owner, c.asked[owner])
		}
	}
	reserved := 0
	for key := range claimed { //tidy:unordered they are counted
		if _, held := c.holder[key]; !held {
			reserved++
		}
	}
	if got := c.table.Reserved(); got != reserved || c.table.Keys() != len(c.holder) {
		c.t.Fatalf("%d keys are reserved, want %d; %d held, want %d", got, reserved, c.table.Keys(), len(c.holder))
	}
}

func TestSetsAreWholeInOrderAndNeverLockUp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		dice := rapidDice{t}
		c := newAudience(t, dice.IntN(2) == 0)
		keys := 2 + dice.IntN(8)
		for range 40 + dice.IntN(40) {
			if len(c.tokens) > 0 && dice.IntN(3) == 0 {
				c.giveBack(c.anyHolder(dice))
				continue
			}
			c.ask(randomSet(dice, keys))
		}
		for len(c.tokens) > 0 {
			c.giveBack(c.anyHolder(dice))
		}
		if len(c.waiting) > 0 || c.table.Waiters() > 0 || c.table.keys.Len() > 0 {
			t.Fatalf("%d wait in the end, the table has %d waiters and %d keys", len(c.waiting), c.table.Waiters(), c.table.keys.Len())
		}
	})
}

func (c *audience) anyHolder(d dice) uint64 {
	var holders []uint64
	for owner := range c.tokens { //tidy:unordered they are sorted
		holders = append(holders, owner)
	}
	slices.Sort(holders)
	return holders[d.IntN(len(holders))]
}

// randomSet is 1 to SetMax of so many keys, in order.
func randomSet(d dice, keys int) (set []string) {
	for range 1 + d.IntN(min(keys, SetMax)) {
		set = append(set, fmt.Sprintf("key-%d", d.IntN(keys)))
	}
	slices.Sort(set)
	return slices.Compact(set)
}

// Key sets leave nothing behind, however they end: release, expiry, timeout, disconnect,
// takeover or a new leader.
func TestKeySetsLeaveNoRecordsBehind(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWalk(rapidDice{t})
		var ignored transcript
		for range w.IntN(80) {
			w.next(&ignored)
		}
		w.table.checkNow()
		for w.table.Waiters() > 0 || w.table.Keys() > 0 {
			at, ok := w.table.NextExpiry(false)
			if !ok && w.table.Detached() > 0 { // only keepers are in the way
				at, ok = w.table.graceEnd, true
			}
			if !ok {
				t.Fatalf("%d wait, and nobody holds", w.table.Waiters())
			}
			w.table.Apply(max(at, w.table.now), nil, &ignored)
			b, _, _ := w.table.AppendExpires(nil, w.table.now, false, 1+w.IntN(4), ExpiresBytes)
			w.table.Apply(w.table.now, b, &ignored)
		}
		w.table.Apply(w.table.now+GracePeriod, nil, &ignored)
		for name, n := range map[string]int{
			"keys": w.table.keys.Len(), "key details": w.table.keys.details.Len(), "reserved keys": w.table.Reserved(),
			"grants": w.table.grants.Len(), "details": len(w.table.grants.details), "bindings": len(w.table.bindings.byConn),
			"waiters": w.table.waiters.Len(), "claims": w.table.waiters.claims.Len(), "connections": len(w.table.waiters.byConn.inOrder),
			"owners": len(w.table.waiters.byOwner), "requests": len(w.table.waiters.byRequest),
			"digests":        int(w.table.grants.digest | w.table.waiters.digest),
			"kept positions": int(w.table.Stats().PositionsKept - w.table.Stats().PositionsResumed - w.table.Stats().PositionsGivenUp),
		} {
			if n != 0 {
				t.Errorf("%d %s are left", n, name)
			}
		}
	})
}

// A pool's snapshot is one record however large it is.
func TestTheLargestPoolGoesThroughASnapshot(t *testing.T) {
	table := New()
	settings := roomy(false)
	settings.Version = Version
	table.Start(0, settings)
	var keys [][]byte
	for i := range byte(PoolMax) {
		keys = append(keys, append(bytes.Repeat([]byte{'k'}, KeyMax-1), 'a'+i))
	}
	long := string(make([]byte, 2*NameMax))
	request := AppendRequest(nil, 1, &Request{WaitMillis: 1000, Limit: 1, Keys: keys, Note: make([]byte, NoteMax), Take: SetMax, Holder: HolderID{1}, Stamp: 1})
	b := AppendIdentify(nil, 1, long, long)
	for set := range slices.Chunk(keys, SetMax) {
		b = AppendAcquireSet(b, 1, 2, 0, 60, set)
	}
	table.Apply(GracePeriod, AppendDisconnect(append(b, request...), 1), &discard{}) // the record of an away waiter is the longest
	chunks := records(table)
	if len(chunks) != 7 || len(chunks[6]) != recordMax || len(request) != CommandMaxBytes {
		t.Fatalf("%d chunks, the last of %d bytes; a command of %d", len(chunks), len(chunks[len(chunks)-1]), len(request))
	}
	equalDigests(t, "restored", table, copyOf(t, table))
	equalViews(t, table, copyOf(t, table))
}
