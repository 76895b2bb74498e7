package lock

import (
	"math"
	"math/rand/v2"
	"strings"

	"ticketing/lock/internal/container"
)

// Usage is how much of the table a name has, or a name at one host. It is derived from the grants and
// waiters, and is in neither the digest nor snapshots. Before rules 3 nobody has a name or a host.
type Usage struct {
	// Holds counts a grant once for each of its keys, as Table.Keys does: also if it is expired or done.
	Holds int
	// Waiters counts a waiter once for each of its keys, attached or not. So a hand-off moves at most as much
	// to Holds as it takes from here, and a change of leader or a resumed waiter adds nothing.
	Waiters int
}

// User is a secret's name and a client's host. Either may be empty.
type User struct{ Name, Host string }

// UserOf returns the user that has a secret of that name, and connects from that address.
func UserOf(name, address string) User { return User{name, strings.Trim(hostOf(address), "[]")} }

type accountID uint32

// account is the usage of a User, or of a name at all hosts. It exists while a profile refers to it,
// so the caps bound the accounts too.
type account struct {
	Usage
	user   User
	id     accountID
	refs   int      // from profiles; of a name's account, from those of its hosts
	ofName *account // nil in a name's own account
}

func (a *account) addHolds(n int) {
	a.Holds += n
	a.ofName.Holds += n
}

func (a *account) addWaiters(n int) {
	a.Waiters += n
	a.ofName.Waiters += n
}

// accounts is all accounts. Each profile points to its own, so that counting needs no look-up.
type accounts struct {
	container.Slab[accountID, account]
	byUser map[User]*account
	byName map[string]*account
}

func newAccounts() accounts {
	return accounts{byUser: map[User]*account{}, byName: map[string]*account{}}
}

// open returns a new reference to the account of u.
func (as *accounts) open(u User) *account {
	a := as.byUser[u]
	if a == nil {
		if as.byName[u.Name] == nil {
			as.byName[u.Name] = as.add(User{Name: u.Name})
		}
		a = as.add(u)
		as.byUser[u], a.ofName = a, as.byName[u.Name]
		a.ofName.refs++
	}
	a.refs++
	return a
}

func (as *accounts) add(u User) *account {
	id, a := as.Add()
	a.id, a.user = id, u
	return a
}

func (as *accounts) release(a *account) {
	if a.refs--; a.refs > 0 {
		return
	}
	if a.ofName == nil {
		delete(as.byName, a.user.Name)
	} else {
		delete(as.byUser, a.user)
		as.release(a.ofName)
	}
	as.Remove(a.id)
}

// UsageOf returns the usage of a name at all hosts. It takes one look-up in a map.
func (t *Table) UsageOf(name string) Usage {
	if a := t.profiles.accounts.byName[name]; a != nil {
		return a.Usage
	}
	return Usage{}
}

// UsageByName calls f for each name that holds or waits, in no order.
func (t *Table) UsageByName(f func(name string, u Usage)) {
	//tidy:unordered only for display
	for name, a := range t.profiles.accounts.byName {
		if a.Usage != (Usage{}) {
			f(name, a.Usage)
		}
	}
}

// UsageByUser calls f for the users that hold or wait, in steps that each look at no more than most of
// them. The first step is from 0, and each returns where the next goes on, or 0 at the end. The table may
// change between steps: a user is met once if it holds or waits throughout.
func (t *Table) UsageByUser(from, most int, f func(User, Usage)) (next int) {
	return t.profiles.accounts.Walk(from, most, func(a *account) {
		if a.ofName != nil && a.Usage != (Usage{}) {
			f(a.user, a.Usage)
		}
	})
}

// EachGrantTime calls f with the name and the time of each grant that is not done, in steps like those of
// UsageByUser. It reads no keys and allocates nothing, so it is far cheaper than a Scan.
//
// A scrape needs it for a name whose oldest lock is not among the 2,048 oldest of all. An index by name would spare it
// that, but would make every lock larger and every acquire slower.
func (t *Table) EachGrantTime(from, most int, f func(name string, granted Time)) (next int) {
	return t.grants.Walk(from, most, func(g *grant) {
		if p := t.profiles.At(g.profile); !p.done {
			f(p.secretName, g.granted)
		}
	})
}

// SampleKeys calls f for the keys of about one in every so many grants, in steps like those of
// UsageByUser. It does not touch the other grants, so passing them over costs little. The key is valid
// only during the call.
func (t *Table) SampleKeys(from, most, every int, f func(key []byte)) (next int) {
	// Every nth grant would be no fair sample: clients that take turns leave a regular pattern.
	var dice rand.PCG
	dice.Seed(uint64(from), 0)
	chance := math.MaxUint64 / uint64(every)
	return t.grants.Walk(from, most, func(g *grant) {
		if dice.Uint64() <= chance {
			for _, key := range t.grantKeys(g, new(keyBuffer)) {
				f(t.keys.Bytes(key))
			}
		}
	})
}
