package lock

import (
	"fmt"
	"slices"

	"ticketing/lock/internal/container"
)

type grantID uint32

// grant holds one place in each of its keys. There may be millions, so it has only what
// differs between plain locks; the rest is in its profile and its details.
type grant struct {
	lease    container.Timer[grantID] // deadline and token
	owner    uint64                   // or request number
	granted  Time
	byToken  container.Links[grantID]
	firstKey keyID
	profile  profileID
}

func (g *grant) token() uint64  { return g.lease.Seq }
func (g *grant) deadline() Time { return Time(g.lease.At) }

// grantDetails is the rest of a grant that is not a plain lock.
type grantDetails struct {
	id    grantID
	keys  keyBuffer
	place uint16 // if its profile is numbered
}

// grants is all grants, and the ways to find one.
type grants struct {
	container.Slab[grantID, grant]
	byToken   container.List[grantID]
	byRequest container.Index[grantID]
	deadlines container.DeadlineQueue[grantID]
	aside     map[grantID]bool        // those that are not in deadlines; see reclaim.go
	details   map[uint64]grantDetails // by token
	lastToken uint64
	due       dueGrants // scratch of AppendExpires

	digest      uint64 // of the grants up to hashedToken
	hashedToken uint64
}

func (gs *grants) init() {
	gs.byRequest = container.NewIndex(gs.requestHash)
	gs.deadlines = container.NewDeadlineQueue(func(id grantID) *container.Timer[grantID] { return &gs.At(id).lease })
	gs.details = map[uint64]grantDetails{}
	gs.aside = map[grantID]bool{}
	gs.due.seen = map[grantID]bool{}
}

func (gs *grants) links(id grantID) *container.Links[grantID] { return &gs.At(id).byToken }

func (gs *grants) requestHash(id grantID) uint64 { return gs.byRequest.HashNumber(gs.At(id).owner) }

// ofRequest returns the grant with a request number, or 0.
func (gs *grants) ofRequest(number uint64) grantID {
	return gs.byRequest.Find(gs.byRequest.HashNumber(number), func(id grantID) bool { return gs.At(id).owner == number })
}

// applicant is who asks for a grant. It owns one reference to its profile.
type applicant struct {
	conn        Conn
	owner       uint64 // or request number
	leaseMillis uint32
	profile     profileID
}

func (t *Table) applicantOf(c *command) applicant {
	return applicant{c.conn, c.owner, uint32(c.lease / millisecond), t.profiles.of(c, t.originOf(c))}
}

// grant gives an applicant, who has waited from since, a place in each of keys, and
// answers it. The keys have room.
func (t *Table) grant(a applicant, since Time, keys []keyID) {
	id, g := t.grants.Add()
	g.lease.At, g.lease.Seq = uint64(t.after(Time(a.leaseMillis)*millisecond)), t.nextToken()
	g.owner, g.granted, g.profile = a.owner, t.now, a.profile
	if t.settings.ReleaseOnDisconnect && a.conn != 0 && a.conn&GatewayConn == 0 {
		t.bindings.bind(id, a.conn)
	}
	place, numbered := 0, t.profiles.At(a.profile).numbered()
	if numbered {
		place = t.lowestFreePlace(keys[0])
	}
	t.insertGrant(id, g, keys, place)
	if !t.observers.untimed {
		t.observers.stats.Waited.add(t.now - since)
	}
	if t.watched() {
		t.notifyWatchers(id, keys, 0)
	}
	o := t.newOutcome(Granted, a.conn, a.owner, t.keys.Bytes(keys[0]), len(keys))
	o.Token, o.Place, o.HasPlace = g.token(), place, numbered
	t.observers.sink.Outcome(o)
}

func (t *Table) nextToken() uint64 {
	if t.TokensLeft() == 0 {
		panic(fmt.Sprintf("BUG: lock: a grant although no token is left above %d", t.tokenCounter()))
	}
	t.grants.lastToken = t.tokenCounter() + 1
	return t.grants.lastToken
}

// insertGrant enters a new record into its keys and all indexes.
func (t *Table) insertGrant(id grantID, g *grant, keys []keyID, place int) {
	p := t.profiles.At(g.profile)
	g.firstKey = keys[0]
	if !p.plain() {
		details := grantDetails{id: id, place: uint16(place)}
		copy(details.keys[:], keys)
		t.grants.details[g.token()] = details
	}
	if p.origin == fromExtended {
		t.grants.byRequest.Add(t.grants.requestHash(id), id)
	}
	t.grants.byToken.Push(id, t.grants.links)
	t.grants.deadlines.Add(id, &g.lease)
	for _, key := range keys {
		t.addHolder(key, id)
	}
	t.grantChanged(id, g)
}

// endGrant frees all places of a grant. grantWaiters passes them on.
func (t *Table) endGrant(id grantID, reason EndReason) {
	g := t.grants.At(id)
	p, keys := t.profiles.At(g.profile), t.grantKeys(g, new(keyBuffer))
	if !t.observers.untimed {
		t.observers.stats.Held.add(t.now - g.granted)
	}
	if t.watched() {
		t.notifyWatchers(id, keys, reason)
	}
	if t.notable(g, keys, reason) {
		t.recordEnd(g, keys, reason)
	}
	t.grantWillChange(id, g)
	for _, key := range keys {
		t.vacate(key, id)
	}
	if !p.plain() {
		delete(t.grants.details, g.token())
	}
	if p.origin == fromExtended {
		t.grants.byRequest.Remove(t.grants.requestHash(id), id)
	}
	if t.bindings.Len() > 0 {
		t.bindings.unbind(id)
	}
	t.moveScansOff(id)
	t.grants.byToken.Remove(id, t.grants.links)
	if len(t.grants.aside) > 0 {
		t.grants.putBack(id)
	}
	t.grants.deadlines.Remove(id, &g.lease)
	t.profiles.release(g.profile)
	t.grants.Remove(id)
}

// setDeadline moves a grant in all that is sorted by deadline.
func (t *Table) setDeadline(id grantID, deadline Time) {
	g := t.grants.At(id)
	old := expiryOf(g)
	t.grantWillChange(id, g)
	t.grants.deadlines.Remove(id, &g.lease)
	g.lease.At = uint64(deadline)
	t.grants.deadlines.Add(id, &g.lease)
	for _, key := range t.grantKeys(g, new(keyBuffer)) {
		t.holderRenewed(key, id, old)
	}
	t.grantChanged(id, g)
}

// forgetRequest frees a grant's request number for a new request. Listings show no change.
func (t *Table) forgetRequest(id grantID) {
	g := t.grants.At(id)
	t.grantWillChange(id, g)
	t.grants.byRequest.Remove(t.grants.requestHash(id), id)
	p := t.profiles.At(g.profile).profile
	p.origin = fromAcquire
	t.profiles.release(g.profile)
	g.owner, g.profile = HashRequest(g.owner), t.profiles.intern(p)
	t.grantChanged(id, g)
}

// grantKeys returns the keys of a grant in the order of their bytes.
func (t *Table) grantKeys(g *grant, buffer *keyBuffer) []keyID {
	n := t.profiles.At(g.profile).keys
	if buffer[0] = g.firstKey; n > 1 {
		*buffer = t.grants.details[g.token()].keys
	}
	return buffer[:n]
}

// placeOf returns the place number of a grant, if it has one.
func (t *Table) placeOf(g *grant) (place int, ok bool) {
	if !t.profiles.At(g.profile).numbered() {
		return 0, false
	}
	return int(t.grants.details[g.token()].place), true
}

// holderWithToken returns the grant of token if it holds key, which may be 0.
func (t *Table) holderWithToken(key keyID, token uint64) grantID {
	if key == 0 {
		return 0
	}
	if first := t.keys.At(key).holder; first != 0 && t.grants.At(first).token() == token {
		return first
	}
	if details := t.grants.details[token]; slices.Contains(details.keys[:], key) {
		return details.id
	}
	return 0
}

func (t *Table) holdsKeySet(token uint64) bool { return t.grants.details[token].keys[1] != 0 }
