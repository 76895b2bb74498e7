package lock

import (
	"fmt"
	"reflect"
	"testing"
)

// tableWithAll has a held key of each kind, one bound and with waiters, under rules 2.
func tableWithAll() *Table {
	t := New()
	s := roomy(true)
	s.Version, s.ReleaseOnDisconnect = BaseVersion, true
	t.Start(1, s)
	b := AppendAcquire(nil, 1, 7, 0, 10, []byte("alpha"))
	b = AppendAcquire(b, 0, 8, 0, 20, []byte("beta-with-a-longer-name"))
	b = AppendAcquire(b, 2, 9, 30, 40, []byte("alpha"))
	b = AppendAcquire(b, 3, 9, 31, 40, []byte("alpha"))
	t.Apply(2, b, &discard{})
	return t
}

// tableWithSets has a set that is held, one that waits with a key of its own
// reserved, and a waiter behind it.
func tableWithSets() *Table {
	t := New()
	s := roomy(true)
	s.Version, s.ReleaseOnDisconnect = BaseVersion, true
	t.Start(1, s)
	b := AppendAcquireSet(nil, 1, 7, 0, 10, keysOf("a", "c"))
	b = AppendAcquireSet(b, 2, 8, 2000, 40, keysOf("b", "c"))
	b = AppendAcquire(b, 3, 9, 30, 40, []byte("b"))
	t.Apply(2, b, &discard{})
	return t
}

func keysOf(names ...string) (keys [][]byte) {
	for _, name := range names {
		keys = append(keys, []byte(name))
	}
	return keys
}

// tableWithSharing has every kind of record of ExtendedVersion.
func tableWithSharing() *Table {
	t := New()
	s := roomy(true)
	s.ReleaseOnDisconnect = true
	t.Start(1, s)
	b := AppendAcquire(AppendIdentify(AppendClock(nil, 1000), 1, "host", "team"), 1, 7, 0, 10, []byte("a"))
	b = AppendForce(b, 0, 2, []byte("a"))
	b = AppendRequest(b, 1, &Request{Number: 8, LeaseMillis: 50, Limit: 3, Try: 1, Keys: keysOf("a"), Note: []byte("note")})
	b = AppendRequest(b, 2, &Request{Number: 9, LeaseMillis: 60, Keys: keysOf("a", "b")})
	b = AppendDisconnect(AppendAcquire(b, 3, 10, 30, 40, []byte("a")), 3)
	b = AppendRequest(b, 2, &Request{Number: 11, WaitMillis: 70, LeaseMillis: 80, Limit: 1, Keys: keysOf("b")})
	t.Apply(2, b, &discard{})
	t.pause(t.keys.find([]byte("b")))
	return t
}

// recompute calculates the digest from the records.
func recompute(t *Table) {
	t.grants.digest, t.grants.hashedToken, t.waiters.digest = 0, 0, 0
	for id := t.waiters.all.First; id != 0; id = t.waiters.allLinks(id).Next {
		t.waiters.digest += t.waiterDigest(t.waiters.At(id))
	}
}

func TestTheDigestIsKeptUpToDate(t *testing.T) {
	for _, table := range []*Table{tableWithAll(), tableWithSets(), tableWithSharing()} {
		kept := table.Digest()
		recompute(table)
		if got := table.Digest(); got != kept {
			t.Fatalf("recomputed %016x, kept %016x", got, kept)
		}
	}
}

func TestTheDigestDoesNotDependOnWhenItIsRead(t *testing.T) {
	often, once := New(), New()
	key := func(token uint64) []byte { return fmt.Append(nil, token) }
	for _, table := range []*Table{often, once} {
		table.Start(0, roomy(false))
		for token := uint64(2); token < 2*unhashedMax; token++ {
			b := AppendAcquire(nil, 1, 7, 0, 10, key(token))
			b = AppendKeep(b, 1, token-1, 20, key(token-1))
			if token%1000 > 0 {
				b = AppendRelease(b, 1, token-2, key(token-2))
			}
			if table.Apply(Time(token), b, &discard{}); table == often {
				table.Digest()
			}
		}
	}
	if left := once.LastToken() - once.grants.hashedToken; left > unhashedMax {
		t.Errorf("%d grants are left for Digest to hash", left)
	}
	if a, b := often.Digest(), once.Digest(); a != b {
		t.Errorf("%016x when read after each entry, %016x when read once", a, b)
	}
}

// TestSnapshotWithAFlippedBitIsRefused shows the same for all that only ExtendedVersion has.
func TestADigestChangesWithEachField(t *testing.T) {
	changes := map[string]func(*Table){
		"nothing":          func(t *Table) {},
		"now":              func(t *Table) { t.now++ },
		"last token":       func(t *Table) { t.grants.lastToken++ },
		"arrivals":         func(t *Table) { t.waiters.arrivals++ },
		"deadline":         func(t *Table) { t.grants.At(1).lease.At++ },
		"owner":            func(t *Table) { t.grants.At(1).owner++ },
		"granted":          func(t *Table) { t.grants.At(1).granted++ },
		"key":              func(t *Table) { t.keys.Bytes(t.grants.At(1).firstKey)[0]++ },
		"key of waiters":   func(t *Table) { t.keys.Bytes(t.waiters.claims.At(2).key)[0] = 'z' },
		"binding":          func(t *Table) { t.bindings.unbind(1) },
		"bound to":         func(t *Table) { t.bindings.At(1).conn = 4 },
		"waiter's arrival": func(t *Table) { t.waiters.At(1).wait.Seq += 100 },
		"waiter's owner":   func(t *Table) { t.waiters.At(1).owner++ },
		"wait's deadline":  func(t *Table) { t.waiters.At(1).wait.At++ },
		"waiter's lease":   func(t *Table) { t.waiters.At(1).leaseMillis += 1000 },
		"waiter's conn":    func(t *Table) { t.waiters.At(1).conn = 4 },
		"a grant less":     func(t *Table) { t.endGrant(1, EndReleased) },
		"a waiter less":    func(t *Table) { t.removeWaiter(2) },
		"token": func(t *Table) {
			g := t.grants.At(1)
			g.lease.Seq, t.grants.details[100] = 100, t.grants.details[g.token()]
		},
		"owner and granted swapped": func(t *Table) {
			g := t.grants.At(1)
			g.owner, g.granted = uint64(g.granted), Time(g.owner)
		},
		"conns of waiters swapped": func(t *Table) {
			a, b := t.waiters.At(1), t.waiters.At(2)
			a.conn, b.conn = b.conn, a.conn
		},
	}
	for i := range reflect.TypeFor[Settings]().NumField() {
		changes["settings: "+reflect.TypeFor[Settings]().Field(i).Name] = func(t *Table) {
			switch f := reflect.ValueOf(&t.settings).Elem().Field(i); f.Kind() {
			case reflect.Bool:
				f.SetBool(!f.Bool())
			default:
				f.SetUint(f.Uint() + 1)
			}
		}
	}
	seen := map[uint64]string{}
	for name, change := range changes {
		for _, table := range []*Table{tableWithAll(), tableWithSets(), tableWithSharing()} {
			change(table)
			recompute(table)
			if other, twice := seen[table.Digest()]; twice {
				t.Errorf("the digest is the same with %s and with %s changed", name, other)
			}
			seen[table.Digest()] = name
		}
	}
}

// Keys that differ in one byte, in length, or in zeros at the end.
func TestSimilarKeysHashDifferently(t *testing.T) {
	seen := map[uint64]string{}
	try := func(key []byte) {
		h := mixBytes(seedGrant, key)
		if other, twice := seen[h]; twice {
			t.Errorf("keys %q and %q", key, other)
		}
		seen[h] = string(key)
	}
	for length := 1; length <= KeyMax; length++ {
		try(make([]byte, length))
		for at := range length {
			key := make([]byte, length)
			key[at] = 1
			try(key)
		}
	}
}

// Digests are compared between machines and releases, so they are part of the format.
func TestTheDigestIsTheSameOnEveryMachine(t *testing.T) {
	got := fmt.Sprintf("%016x", tableWithAll().Digest())
	if want := "7b90d7abd0f120f8"; got != want {
		t.Fatalf("digest %s, want %s", got, want)
	}
}
