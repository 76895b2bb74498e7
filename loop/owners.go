package loop

import (
	"sort"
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

// owners knows whose connections fill this server, by name and host. Any goroutine may use it.
// Requests do not touch it: it changes only when a connection opens or closes, and after a reload.
type owners struct {
	auth *Auth

	mu sync.Mutex
	// Each seat is in one of these trees, which have a group for each name, and below it one for each host.
	admitted group
	revoked  group // under the name that their secret had last
	// surplus has the connections beyond their name's quota, and those that wait to be told that their
	// secret is wrong. It does not tell their hosts apart, so that the oldest of a name is easy to find.
	surplus group

	accounts  map[string]*Account // by secret, as of loads
	loads     uint64
	overQuota map[string]uint64 // see NameConnections
}

// seat is the part of a connection that its owner is charged for. Other goroutines than the
// connection's loop may look at it, to choose a connection to evict.
type seat struct {
	// These are set before the seat is added to owners, and never change.
	conn     *conn
	frontend *frontend
	host     string
	// id is set before idle first leaves notIdle. It is 0 if the connection was never opened.
	id   lock.Conn
	idle atomic.Uint64 // an idleness

	// The mutex of owners guards the rest.
	account *Account
	surplus bool
	group   *group // its host's; nil while it is in no tree
	gone    bool   // the connection has closed
}

// group is a tree of seats: a root with names, a name with hosts, or a host with seats.
type group struct {
	key    string
	count  int // the seats in it and below it
	parent *group
	rank   int // its index in parent.ranked

	children map[string]*group
	ranked   []*group // the children, the largest first
	seats    map[*seat]struct{}
}

// child returns an empty group, which is in no tree, if g has none with that key.
func (g *group) child(key string) *group {
	if c := g.children[key]; c != nil {
		return c
	}
	return &emptyGroup
}

var emptyGroup group

// largest returns the child with the most seats, or an empty group.
func (g *group) largest() *group {
	if len(g.ranked) == 0 {
		return &emptyGroup
	}
	return g.ranked[0]
}

// above returns the children that have more than n seats, the largest first.
func (g *group) above(n int) []*group {
	return g.ranked[:sort.Search(len(g.ranked), func(i int) bool { return g.ranked[i].count <= n })]
}

// grow counts one more seat in a child of g, which it creates if need be.
func (g *group) grow(key string) *group {
	c := g.children[key]
	if c == nil {
		if g.children == nil {
			g.children = map[string]*group{}
		}
		c = &group{key: key, parent: g, rank: len(g.ranked)}
		g.children[key], g.ranked = c, append(g.ranked, c)
	}
	g.swap(c.rank, len(g.above(c.count))) // with the first of its size, so the order holds afterwards
	c.count++
	return c
}

// shrink counts one seat less in g and the groups above it, and drops those that become empty.
func (g *group) shrink() {
	for ; g.parent != nil; g = g.parent {
		p := g.parent
		p.swap(g.rank, len(p.above(g.count-1))-1) // with the last of its size
		if g.count--; g.count == 0 {
			delete(p.children, g.key)
			p.ranked[g.rank], p.ranked = nil, p.ranked[:g.rank]
		}
	}
	g.count--
}

func (g *group) swap(i, j int) {
	g.ranked[i], g.ranked[j] = g.ranked[j], g.ranked[i]
	g.ranked[i].rank, g.ranked[j].rank = i, j
}

// hosts yields the groups at the bottom of the tree whose root is g.
func (g *group) hosts(yield func(*group) bool) {
	for _, name := range g.ranked {
		for _, host := range name.ranked {
			if !yield(host) {
				return
			}
		}
	}
}

// hostOf must name a host as the table does, or "ticket top" would show its connections and its keys in two rows.
func hostOf(address string) string { return lock.UserOf("", address).Host }

// lock takes the mutex, and catches up with any reload of the secrets.
func (o *owners) lock() {
	o.mu.Lock()
	if o.auth.Loads == nil {
		return
	}
	if loads := o.auth.Loads(); loads != o.loads {
		o.loads = loads
		o.reload()
	}
}

// reload looks all secrets up again, and moves the seats of those that were renamed, revoked or restored.
func (o *owners) reload() {
	changed := map[*Account]bool{}
	for secret, account := range o.accounts {
		now := o.auth.Account([]byte(secret))
		if now.Revoked {
			now.Name = account.Name
		}
		if now.Name != account.Name || now.Revoked != account.Revoked {
			changed[account] = true
		}
		*account = now
	}
	if len(changed) == 0 {
		return
	}
	var moved []*seat
	for _, root := range []*group{&o.admitted, &o.revoked, &o.surplus} {
		for host := range root.hosts {
			for s := range host.seats {
				if changed[s.account] {
					moved = append(moved, s)
				}
			}
		}
	}
	for _, s := range moved {
		o.unfile(s)
		o.file(s)
	}
}

// identify gives s the account of the secret that its client has proved to know.
func (o *owners) identify(s *seat, secret []byte) {
	o.lock()
	defer o.mu.Unlock()
	if s.account = o.accounts[string(secret)]; s.account != nil {
		return
	}
	s.account = new(Account)
	if o.auth.Account != nil {
		*s.account = o.auth.Account(secret)
	}
	o.accounts[string(secret)] = s.account
}

func (o *owners) file(s *seat) {
	root, host := &o.admitted, s.host
	if s.surplus {
		root, host = &o.surplus, ""
	} else if s.account.Revoked {
		root = &o.revoked
	}
	root.count++
	if s.group = root.grow(s.account.Name).grow(host); s.group.seats == nil {
		s.group.seats = map[*seat]struct{}{}
	}
	s.group.seats[s] = struct{}{}
}

func (o *owners) unfile(s *seat) {
	if s.group != nil {
		delete(s.group.seats, s)
		s.group.shrink()
		s.group = nil
	}
}

// atQuota reports whether the name of s has no room for it.
func (o *owners) atQuota(s *seat) bool {
	return s.account.MaxConns > 0 && o.admitted.child(s.account.Name).count >= s.account.MaxConns
}

// add charges an identified seat to its owner, unless replace has. It returns the account, and
// whether the seat is beyond its quota.
func (o *owners) add(s *seat) (account Account, surplus bool) {
	o.lock()
	defer o.mu.Unlock()
	if s.group == nil {
		o.fileNew(s)
	}
	return *s.account, s.surplus
}

func (o *owners) fileNew(s *seat) {
	if s.surplus = o.atQuota(s); s.surplus {
		o.overQuota[s.account.Name]++
	}
	o.file(s)
}

// addRejected adds the seat of a client whose secret was wrong, so that it can be evicted.
func (o *owners) addRejected(s *seat) {
	o.lock()
	defer o.mu.Unlock()
	s.account, s.surplus = new(Account), true
	o.file(s)
}

// promote makes a surplus seat an ordinary one if its name has room, or if it must. It reports whether it has.
func (o *owners) promote(s *seat, must bool) bool {
	o.lock()
	defer o.mu.Unlock()
	if !must && o.atQuota(s) {
		return false
	}
	o.unfile(s)
	s.surplus = false
	o.file(s)
	return true
}

// remove is called when the connection of s has closed, whether or not s was added.
func (o *owners) remove(s *seat) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unfile(s)
	s.gone = true
}

// NameConnections is what a name has on this server.
type NameConnections struct {
	// Open leaves out the connections that are being turned away for the quota.
	Open int
	// OverQuota counts the connections that have arrived beyond the quota, since the server started.
	OverQuota uint64
}

// ConnectionsByName counts the authenticated lock clients of this server. The name of a secret that
// has none is empty, and a revoked secret keeps its last. Any goroutine.
func (s *Server) ConnectionsByName() map[string]NameConnections {
	o := &s.gate.owners
	o.lock()
	defer o.mu.Unlock()
	names := map[string]NameConnections{}
	for name, n := range o.overQuota {
		names[name] = NameConnections{OverQuota: n}
	}
	for _, root := range []*group{&o.admitted, &o.revoked} {
		for _, name := range root.ranked {
			n := names[name.key]
			n.Open += name.count
			names[name.key] = n
		}
	}
	return names
}

// HostConnections is what a name has on this server from one host.
type HostConnections struct {
	Name, Host string
	Open       int
}

// ConnectionsByHost divides the open connections of ConnectionsByName by host. Any goroutine.
func (s *Server) ConnectionsByHost() (hosts []HostConnections) {
	o := &s.gate.owners
	o.lock()
	defer o.mu.Unlock()
	for host := range o.admitted.hosts {
		name := host.parent.key
		hosts = append(hosts, HostConnections{name, host.key, host.count + o.revoked.child(name).child(host.key).count})
	}
	for host := range o.revoked.hosts {
		if name := host.parent.key; o.admitted.child(name).child(host.key).count == 0 {
			hosts = append(hosts, HostConnections{name, host.key, host.count})
		}
	}
	return hosts
}
