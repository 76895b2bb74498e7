// Package admission decides who gets into a full server, and whose connection is evicted. It has no clock
// and does no I/O, and it is not part of the Go API. Start reading at eviction.go.
package admission

import (
	"maps"
	"math"
	"sync"
	"sync/atomic"

	"ticketing/lock"
)

// Account is what a client's secret stands for.
type Account struct {
	Name     string // empty if the secret has none
	Revoked  bool
	MaxConns int // the name's quota of connections; 0: none
}

// InUse is the IdleAt of a connection that has a waiter or another unanswered request.
const InUse = math.MaxUint64

// Conn is a connection as the Registry knows it.
type Conn struct {
	Context any // for the caller's own use
	// IdleAt is the time from which the connection is idle, or InUse. It is the later of two times: the last answer,
	// and the end of the last unreleased lease that was granted or renewed on the connection. The caller keeps it up to date.
	IdleAt atomic.Uint64
	// The caller sets these two before Place, and leaves them alone until Evict has returned.
	AsksForReserve bool
	HasLease       bool // it is in the reserve, and a lease that was granted or renewed on it is running

	// The Registry's mutex guards the rest.
	owner
	account *Account
	index   int // in Registry.conns, unless it is unlisted
	closed  bool
	// inHandOver keeps the connection from being chosen as a victim while a slot changes hands. A victim has it set from choose
	// to Evict. A newcomer has it set from Evict to Add, because until then its event loop does not know that it has the slot.
	inHandOver bool
}

// owner is a key of Registry.counts. With the constant all as its host or name, it counts all hosts or names together.
type owner struct {
	class      class
	name, host string
}

const all = "*"

// class separates connections that are counted apart. The lower classes are evicted first.
type class uint8

const (
	unlisted class = iota // it is not counted: not yet, or no longer
	unwanted              // it is beyond its name's quota, or waits to be told that its secret is wrong
	revoked               // its secret is revoked, and it counts for the name that the secret had last
	admitted
	reserved // it is in the reserve, and has no slot
)

// Registry counts a server's connections by name and host. Any goroutine may use it.
type Registry struct {
	Reserve int // how many connections fit into the reserve
	// Account says what a secret stands for now, and Loads rises whenever that may have changed.
	Account func(secret []byte) Account
	Loads   func() uint64

	mu        sync.Mutex
	conns     []*Conn
	counts    map[owner]int
	searches  int                 // selects the sample that the next search looks at
	accounts  map[string]*Account // by secret; up to date while Loads() equals loads
	loads     uint64
	overQuota map[string]uint64 // see Counts
}

// lock takes the mutex, and catches up with any reload of the secrets.
func (r *Registry) lock() {
	r.mu.Lock()
	if r.counts == nil {
		r.counts, r.accounts, r.overQuota = map[owner]int{}, map[string]*Account{}, map[string]uint64{}
	}
	if r.Loads() == r.loads {
		return
	}
	r.loads = r.Loads()
	for secret, account := range r.accounts {
		now := r.Account([]byte(secret))
		if now.Revoked {
			now.Name = account.Name
		}
		*account = now
	}
	for _, c := range r.conns {
		if c.account.Revoked != (c.class == revoked) || c.account.Name != c.name {
			r.move(c, c.class)
		}
	}
}

// move counts c in a class, under the name that its secret has now. The classes admitted and revoked are
// interchangeable as arguments: move chooses between them by whether the secret is revoked now.
func (r *Registry) move(c *Conn, to class) {
	if c.class == unlisted {
		c.index, r.conns = len(r.conns), append(r.conns, c)
	} else {
		r.count(c.owner, -1)
	}
	switch {
	case to == unlisted:
		last := len(r.conns) - 1
		r.conns[c.index], r.conns[last].index = r.conns[last], c.index
		r.conns[last], r.conns, c.class = nil, r.conns[:last], unlisted
		return
	case to == admitted && c.account.Revoked:
		to = revoked
	case to == revoked && !c.account.Revoked:
		to = admitted
	}
	c.class, c.name = to, c.account.Name
	r.count(c.owner, 1)
}

func (r *Registry) count(o owner, change int) {
	for _, key := range []owner{o, {o.class, o.name, all}, {o.class, all, all}} {
		r.counts[key] += change
		if r.counts[key] == 0 {
			delete(r.counts, key)
		}
	}
}

func (r *Registry) atQuota(a *Account) bool {
	return a.MaxConns > 0 && r.counts[owner{admitted, a.Name, all}] >= a.MaxConns
}

// Identify records where c comes from and the secret that its client has proved to know, and returns its account.
func (r *Registry) Identify(c *Conn, secret []byte, host string) Account {
	r.lock()
	defer r.mu.Unlock()
	if r.accounts[string(secret)] == nil {
		r.accounts[string(secret)] = new(r.Account(secret))
	}
	c.account, c.host = r.accounts[string(secret)], host
	return *c.account
}

// Add counts an identified connection that has a slot, and reports whether it is beyond its name's quota. Calling
// it again admits such a connection if the name has room by then. One that holds a lock is always admitted.
func (r *Registry) Add(c *Conn, holdsLock bool) (overQuota bool) {
	r.lock()
	defer r.mu.Unlock()
	r.add(c, holdsLock)
	c.inHandOver = false
	return c.class == unwanted
}

func (r *Registry) add(c *Conn, holdsLock bool) {
	switch {
	case c.class == admitted || c.class == revoked:
	case holdsLock || !r.atQuota(c.account):
		r.move(c, admitted)
	case c.class != unwanted:
		r.overQuota[c.account.Name]++
		r.move(c, unwanted)
	}
}

// AddRejected counts a connection that has a slot and a wrong secret.
func (r *Registry) AddRejected(c *Conn) {
	r.lock()
	defer r.mu.Unlock()
	c.account = new(Account)
	r.move(c, unwanted)
}

// Remove forgets a connection that has closed, whether or not it was counted.
func (r *Registry) Remove(c *Conn) {
	r.lock()
	defer r.mu.Unlock()
	r.move(c, unlisted)
	c.closed = true
}

// Counts describes a server's connections. It leaves out the open ones that are beyond the quota or in the reserve.
type Counts struct {
	ByName    map[string]int
	ByHost    map[lock.User]int
	OverQuota map[string]uint64 // by name: how many have arrived beyond the quota since the server started
}

// Counts returns a copy of the counts.
func (r *Registry) Counts() Counts {
	r.lock()
	defer r.mu.Unlock()
	counts := Counts{map[string]int{}, map[lock.User]int{}, maps.Clone(r.overQuota)}
	for o, n := range r.counts {
		if (o.class == admitted || o.class == revoked) && o.host != all {
			counts.ByName[o.name] += n
			counts.ByHost[lock.User{Name: o.name, Host: o.host}] += n
		}
	}
	return counts
}
