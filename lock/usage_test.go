package lock

import (
	"fmt"
	"maps"
	"testing"
)

// The build with invariants also recounts the usage in all scenarios and random walks.
func TestUsageFollowsHandOffsLeadersAndSnapshots(t *testing.T) {
	table := tableOfRules4(func(*Settings) {})
	one, two, other := User{"a", "192.0.2.1"}, User{"a", "2001:db8::2"}, User{"b", "192.0.2.1"}
	expect := func(when string, want map[User]Usage) {
		t.Helper()
		for _, table := range []*Table{table, copyOf(t, table)} {
			users, names, sums := map[User]Usage{}, map[string]Usage{}, map[string]Usage{}
			for from, first := 0, true; first || from != 0; first = false {
				from = table.UsageByUser(from, 1, func(user User, u Usage) {
					users[user], sums[user.Name] = u, Usage{sums[user.Name].Holds + u.Holds, sums[user.Name].Waiters + u.Waiters}
				})
			}
			table.UsageByName(func(name string, u Usage) { names[name] = u })
			if !maps.Equal(users, want) || !maps.Equal(names, sums) || table.UsageOf("a") != sums["a"] || table.UsageOf("b") != sums["b"] {
				t.Fatalf("%s: by user %v, by name %v, want %v", when, users, names, want)
			}
		}
	}
	acquire := func(b []byte, conn Conn, number uint64, try uint16, keys ...string) []byte {
		return AppendRequest(b, conn, &Request{Number: number, Try: try, Limit: 1, WaitMillis: 9000, LeaseMillis: 9000, Keys: keysOf(keys...)})
	}
	b := AppendIdentify(AppendIdentify(nil, 1, "192.0.2.1:1", "a"), 2, "192.0.2.1:2", "a")
	b = AppendIdentify(AppendIdentify(b, 3, "[2001:db8::2]:3", "a"), 4, "192.0.2.1:4", "b")
	table.Apply(0, acquire(acquire(acquire(acquire(b, 1, 1, 0, "x"), 2, 2, 0, "y"), 3, 3, 0, "x", "z"), 4, 4, 0, "y"), &discard{})
	expect("at first", map[User]Usage{one: {2, 0}, two: {0, 2}, other: {0, 1}})
	table.Apply(0, AppendRelease(nil, 1, 1, []byte("x")), &discard{})
	expect("after a hand-off", map[User]Usage{one: {1, 0}, two: {2, 0}, other: {0, 1}})
	table.Start(1, table.settings)
	expect("under a new leader", map[User]Usage{one: {1, 0}, two: {2, 0}, other: {0, 1}})
	table.Apply(1, acquire(AppendIdentify(nil, 1, "2001:db8::2", "a"), 1, 4, 1, "y"), &discard{})
	expect("after another user has resumed a waiter", map[User]Usage{one: {1, 0}, two: {2, 1}})
	table.Apply(1, AppendRelease(AppendRelease(AppendDisconnect(nil, 1), 2, 2, []byte("y")), 2, 3, []byte("x")), &discard{})
	table.Apply(GracePeriod+1, nil, &discard{})
	expect("in the end", nil)
	table.Start(GracePeriod+1, table.settings)
	if n := table.profiles.accounts.Len(); n != 0 {
		t.Errorf("%d accounts are left", n)
	}
}

func TestASampleOfKeysIsFairToClientsThatTakeTurns(t *testing.T) {
	const grants, every = 8000, 8
	table := tableOfRules4(func(s *Settings) { s.MaxKeys = grants })
	var batch []byte
	for i := range grants {
		batch = AppendAcquire(batch, 1, 1, 0, 9, fmt.Appendf(nil, "%d/%d", i%2, i))
	}
	table.Apply(0, batch, &discard{})
	sample := func(every int) (byClient [2]int) {
		count := func(key []byte) { byClient[key[0]-'0']++ }
		for from := table.SampleKeys(0, 1000, every, count); from != 0; {
			from = table.SampleKeys(from, 1000, every, count)
		}
		return byClient
	}
	if all := sample(1); all != [2]int{grants / 2, grants / 2} {
		t.Errorf("%v of all keys", all)
	}
	for _, n := range sample(every) {
		if want := grants / 2 / every; n < want*8/10 || n > want*12/10 {
			t.Errorf("%d keys of a client, want about %d", n, want)
		}
	}
}
