package lock

import "ticketing/lock/internal/container"

// Identity says who holds or waits. Any part may be empty. It is there for listings, and
// decides only who may act on keys that it has not named (see foreignSet and mayWithdraw).
type Identity struct {
	Address    string // of the client
	SecretName string // of the secret that it presented
	Note       string // free text that the client sent with the acquire
}

// sender is an Identity without its note.
type sender struct{ address, secretName string }

func (s sender) with(note string) Identity { return Identity{s.address, s.secretName, note} }

// origin is the kind of acquire that a grant or waiter came from. Snapshots contain it.
type origin uint8

const (
	fromBaseRules  origin = iota // any acquire before rules 3; not resumed
	fromAcquireSet               // an a, from wire 3; not resumed
	fromAcquire                  // an A; resumed by key and owner
	fromExtended                 // a Q or an S; resumed by request number
)

// resumable reports whether a waiter is detached, not removed, when the leader changes.
func (o origin) resumable() bool { return o == fromAcquire || o == fromExtended }

func (t *Table) originOf(c *command) origin {
	switch {
	case !t.extended():
		return fromBaseRules
	case c.op == opAcquire:
		return fromAcquire
	case c.op == opAcquireExtended:
		return fromExtended
	}
	return fromAcquireSet
}

// callerID is a holder ID or a call ID. No acquire has both, so they share a field. Callers choose
// call IDs freely, so only a flag can tell which of the two it is.
type callerID [callerIDLen]byte

const callerIDLen = 16

type profileID uint32

// profile is the part of an acquire that rarely differs from its client's previous one.
// Grants and waiters with equal profiles share one record.
type profile struct {
	sender
	origin origin
	keys   uint8 // how many
	limit  limit
	try    uint16

	// These are zero before rules 4.
	detailed bool     // see Request.Detailed
	done     bool     // only of a grant: it was released with a delay
	id       callerID // never of a done grant

	// These are zero before rules 5.
	take      uint8 // 0 unless it is of an S; of a grant, it equals keys
	hasHolder bool  // id is a holder ID
	pinned    bool  // only of a grant with a holder ID: a second call with that ID relies on it
}

// plain reports whether this is an exclusive lock on one key.
func (p *profile) plain() bool { return p.keys == 1 && p.limit == exclusive }

// numbered reports whether this is a semaphore on one key, whose holders each get a place.
func (p *profile) numbered() bool { return p.keys == 1 && p.limit > exclusive }

func (p *profile) hasID() bool { return p.id != callerID{} }

type profileRecord struct {
	profile
	refs    int      // from grants, waiters and client.last; the record is freed at 0
	digest  uint64   // without a note
	account *account // the record owns one reference to it
}

// client is a connection's identity, and a reference to the profile of its last acquire. The
// next acquire usually has the same profile, and then needs no look-up.
type client struct {
	Identity
	last profileID
}

// profiles is all profiles in use, and the identities of the connections.
type profiles struct {
	container.Slab[profileID, profileRecord]
	// ids has no copy of the profiles, as a map would. A grant with a call ID or a holder ID has a profile of its own.
	ids      container.Index[profileID]
	accounts accounts

	clients       map[Conn]*client
	unnamed       *client // stands for all connections that have no identity
	clientsDigest uint64

	// recent is the client of recentConn, or nil. A connection's commands usually come
	// together, so this saves most look-ups in clients.
	recentConn Conn
	recent     *client
}

func (ps *profiles) init() {
	ps.ids = container.NewIndex(func(id profileID) uint64 { return ps.hash(&ps.At(id).profile) })
	ps.accounts = newAccounts()
	ps.clients = map[Conn]*client{}
	ps.unnamed = new(client)
}

func (ps *profiles) hash(p *profile) uint64 { return container.HashValue(&ps.ids, *p) }

// find returns the record of p, which has that hash, or 0.
func (ps *profiles) find(hash uint64, p *profile) profileID {
	return ps.ids.Find(hash, func(id profileID) bool { return ps.At(id).profile == *p })
}

// of returns a new reference to the profile of an acquire.
func (ps *profiles) of(c *command, o origin) profileID {
	if ps.recent == nil || ps.recentConn != c.conn {
		ps.recentConn, ps.recent = c.conn, ps.clients[c.conn]
		if ps.recent == nil {
			ps.recent = ps.unnamed
		}
	}
	from := ps.recent
	if from.last != 0 {
		p := ps.At(from.last)
		if p.origin == o && int(p.keys) == c.keys.count && p.limit == c.limit && p.try == c.try && p.detailed == c.detailed &&
			p.take == c.take && p.hasHolder == c.hasHolder && p.id == c.callerID() {
			p.refs++
			return from.last
		}
		ps.release(from.last)
	}
	who := sender{from.Address, from.SecretName}
	from.last = ps.intern(profile{
		sender: who, origin: o, keys: uint8(c.keys.count), limit: c.limit, try: c.try, detailed: c.detailed, id: c.callerID(),
		take: c.take, hasHolder: c.hasHolder,
	})
	ps.retain(from.last)
	return from.last
}

// intern returns a new reference to p.
func (ps *profiles) intern(p profile) profileID {
	hash := ps.hash(&p)
	id := ps.find(hash, &p)
	if id == 0 {
		var record *profileRecord
		id, record = ps.Add()
		record.profile, record.digest = p, profileDigest(&p, nil)
		record.account = ps.accounts.open(UserOf(p.secretName, p.address))
		ps.ids.Add(hash, id)
	}
	ps.retain(id)
	return id
}

// replace trades a reference to old for one to p, which has the same sender. The old one goes last, or
// it might take along the sender's account, in which its grant is still counted.
func (ps *profiles) replace(old profileID, p profile) profileID {
	id := ps.intern(p)
	ps.release(old)
	return id
}

func (ps *profiles) retain(id profileID) { ps.At(id).refs++ }

func (ps *profiles) release(id profileID) {
	p := ps.At(id)
	p.refs--
	if p.refs == 0 {
		ps.ids.Remove(ps.hash(&p.profile), id)
		ps.accounts.release(p.account)
		ps.Remove(id)
	}
}

// senderOf returns who is at the other end of a connection, or nobody if it has no identity.
func (ps *profiles) senderOf(conn Conn) sender {
	if c := ps.clients[conn]; c != nil {
		return sender{c.Address, c.SecretName}
	}
	return sender{}
}

func (ps *profiles) identify(conn Conn, who Identity) {
	ps.forget(conn)
	ps.clients[conn], ps.recent = &client{Identity: who}, nil
	ps.clientsDigest += clientDigest(conn, who)
}

// forget drops the identity of a connection. Its grants and waiters keep theirs.
func (ps *profiles) forget(conn Conn) {
	c := ps.clients[conn]
	if c == nil {
		return
	}
	if c.last != 0 {
		ps.release(c.last)
	}
	ps.clientsDigest -= clientDigest(conn, c.Identity)
	delete(ps.clients, conn)
	ps.recent = nil
}

func (ps *profiles) forgetAll() {
	//tidy:unordered all are removed
	for conn := range ps.clients {
		ps.forget(conn)
	}
}
