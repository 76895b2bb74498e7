package lock

import (
	"fmt"
	"slices"

	"ticketing/lock/internal/container"
)

type grantID uint32

// grant is an acquire that has succeeded, and holds each of its keys. There may be millions, so
// it has only what differs between plain locks; the rest is in its profile and its details.
type grant struct {
	lease    container.Timer[grantID] // deadline and token; the token is unique and never changes
	owner    uint64                   // of a Q, the request number
	granted  Time                     // never after the deadline
	byToken  container.Links[grantID] // in grants.byToken
	firstKey keyID                    // of several, the lowest in the order of their bytes
	profile  profileID                // the grant owns one reference to it
}

func (g *grant) token() uint64  { return g.lease.Seq }
func (g *grant) deadline() Time { return Time(g.lease.At) }

// grantDetails is the rest of a grant. It exists exactly if the grant is not a plain lock.
type grantDetails struct {
	id    grantID
	keys  keyBuffer // all of them, in the order of their bytes, and then zeros
	place uint16    // its index in a semaphore, if its profile is numbered
}

// grants is all grants, and the ways to find one.
type grants struct {
	container.Slab[grantID, grant]
	byToken   container.List[grantID]           // all; tokens only rise, so appending keeps the order
	byRequest container.Index[grantID]          // those from a Q, by request number
	byCall    *callIndex                        // the holds of those with a call ID
	byHolder  map[holderAtKey]grantID           // see holderindex.go
	deadlines container.DeadlineQueue[grantID]  // all but those in aside
	aside     map[grantID]bool                  // expired, and taken out of deadlines; see reclaim.go
	details   map[uint64]grantDetails           // by token
	notes     container.Column[grantID, noteID] // each grant owns one reference to its note
	lastToken uint64
	due       dueGrants // scratch of AppendExpires

	digest      uint64 // of the grants up to hashedToken
	hashedToken uint64
}

func (gs *grants) init() {
	gs.byRequest = container.NewIndex(gs.requestHash)
	gs.deadlines = container.NewDeadlineQueue(func(id grantID) *container.Timer[grantID] { return &gs.At(id).lease })
	gs.byCall = newCallIndex()
	gs.byHolder = map[holderAtKey]grantID{}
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

// requester is who asks for a grant, and for how long. It owns one reference to its profile,
// which passes to the waiter or grant that is made of it.
type requester struct {
	conn        Conn
	owner       uint64 // or request number
	leaseMillis uint32
	profile     profileID
}

func (t *Table) requesterOf(c *command) requester {
	return requester{c.conn, c.owner, uint32(c.lease / millisecond), t.profiles.of(c, t.originOf(c))}
}

// grant makes r, who began to wait at since, a holder of each of keys, and answers it. The
// caller has checked that the keys have room and that a token is left. The grant takes over the
// reference to note. kept is nil unless it replaces a grant with a holder ID.
func (t *Table) grant(r requester, note noteID, since Time, keys []keyID, kept *legacy) {
	id, g := t.grants.Add()
	g.lease.At, g.lease.Seq = uint64(t.after(Time(r.leaseMillis)*millisecond)), t.nextToken()
	g.owner, g.granted, g.profile = r.owner, t.now, r.profile
	t.attachNote(id, note)
	p := t.profiles.At(r.profile)
	if t.settings.ReleaseOnDisconnect && r.conn != 0 && r.conn&GatewayConn == 0 && !p.hasHolder {
		t.bindings.bind(id, r.conn)
	}
	named, isJob := int(p.keys), p.isJob() // p may be freed below
	place, numbered := 0, p.numbered()
	if len(keys) < named {
		g.profile = t.profiles.narrow(g.profile)
	}
	if kept != nil {
		place = kept.place
		t.inherit(g, kept)
	} else if numbered {
		place = t.lowestFreePlace(keys[0])
	}
	t.insertGrant(id, g, keys, place)
	t.observers.stats.Grants++
	if !t.observers.untimed {
		t.observers.stats.Waited.add(t.now - since)
	}
	if t.watched() {
		t.notifyWatchers(id, keys, 0)
	}
	o := t.newOutcome(Granted, r.conn, r.owner, t.keys.Bytes(keys[0]), named)
	if isJob {
		t.answerWithReceipt(o, id)
		return
	}
	o.Token, o.Place, o.HasPlace, o.LeaseSeconds = g.token(), place, numbered, leaseSeconds(r.leaseMillis)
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
	p.account.addHolds(len(keys))
	g.firstKey = keys[0]
	if !p.plain() {
		details := grantDetails{id: id, place: uint16(place)}
		copy(details.keys[:], keys)
		t.grants.details[g.token()] = details
	}
	if p.origin == fromExtended {
		t.grants.byRequest.Add(t.grants.requestHash(id), id)
	}
	if p.hasID() {
		t.indexID(id, &p.profile, keys)
	}
	t.grants.byToken.Push(id, func(id grantID) *container.Links[grantID] { return t.grants.links(id) }) // inlined, unlike a method value
	t.grants.deadlines.Add(id, &g.lease)
	for _, key := range keys {
		t.addHolder(key, id)
	}
	t.grantChanged(id, g)
}

// endGrant takes a grant out of its keys and all indexes, and frees it. The keys are not passed
// on to their waiters until grantWaiters runs.
func (t *Table) endGrant(id grantID, reason EndReason) {
	g := t.grants.At(id)
	p, keys := t.profiles.At(g.profile), t.grantKeys(g, new(keyBuffer))
	ended := t.now
	if p.done {
		reason, ended = t.endOfDone(g, reason)
	} else if reason == EndExpired && t.settings.TakeOverExpired && t.hasWaits() {
		ended = g.deadline() // any acquire could have its keys from then on
	}
	if !t.observers.untimed {
		t.observers.stats.Held.add(ended - g.granted)
	}
	if t.watched() {
		t.notifyWatchers(id, keys, reason)
	}
	if t.notable(g, keys, reason, ended) {
		t.recordEnd(id, keys, reason, ended)
	}
	t.grantWillChange(id, g)
	p.account.addHolds(-len(keys))
	for _, key := range keys {
		t.removeHolder(key, id)
	}
	if !p.plain() {
		delete(t.grants.details, g.token())
	}
	if p.origin == fromExtended {
		t.grants.byRequest.Remove(t.grants.requestHash(id), id)
	}
	if p.hasID() {
		t.unindexID(id, &p.profile, keys)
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
	if note := t.grants.notes.At(id); note != 0 {
		t.grants.notes.Clear(id)
		t.notes.release(note)
	}
	t.grants.Remove(id)
}

// indexID makes a grant known by its call ID or its holder ID, and unindexID undoes that.
func (t *Table) indexID(id grantID, p *profile, keys []keyID) {
	if p.hasHolder {
		t.indexHolder(id, p, keys)
	} else {
		t.indexCall(id, CallID(p.id), keys)
	}
}

func (t *Table) unindexID(id grantID, p *profile, keys []keyID) {
	if p.hasHolder {
		t.unindexHolder(id, p, keys)
	} else {
		t.unindexCall(id, CallID(p.id), keys)
	}
}

// setDeadline changes the deadline of a grant, and moves it in everything that is sorted by that.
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

// forgetRequest takes the request number from an expired grant, so that a repeat of the request
// can wait or be granted under it. The grant's owner becomes the hash that listings showed for
// the number, so they show no change.
func (t *Table) forgetRequest(id grantID) {
	g := t.grants.At(id)
	t.grantWillChange(id, g)
	t.grants.byRequest.Remove(t.grants.requestHash(id), id)
	p := t.profiles.At(g.profile).profile
	p.origin = fromAcquire
	g.owner, g.profile = HashRequest(g.owner), t.profiles.replace(g.profile, p)
	t.grantChanged(id, g)
}

// grantKeys returns the keys of a grant in the order of their bytes.
func (t *Table) grantKeys(g *grant, buffer *keyBuffer) []keyID {
	n := t.profiles.At(g.profile).keys
	buffer[0] = g.firstKey
	if n > 1 {
		*buffer = t.grants.details[g.token()].keys
	}
	return buffer[:n]
}

// placeOf returns the place of a grant in its semaphore, if it has one.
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
