package lock

import (
	"ticketing/lock/internal/container"
)

// The history of rules 4
//
// Its memory is bounded, so the question is what to forget. Five rules keep a flood of records
// from erasing the one that somebody will ask for:
//
//   - Each kind of record has a shelf of its own, with its own share of the memory. So no number of
//     long holds displaces a refusal.
//   - A full shelf takes a record from the key that has the most. So a busy key displaces itself.
//   - That key gives up a record of the client that has the most. So does a busy client.
//   - If no key has many, the client with the most gives one up. It may be polling many keys.
//   - If no client has many, the host with the most does. Its poller may have a new note each time.
//
// All replicas must forget the same. The choice therefore depends only on the records and their
// order, and their sizes are calculated, not measured.

// shelfKind is a kind of record.
type shelfKind uint8

const (
	refusalShelf  shelfKind = iota
	inTheWayShelf           // holds that turned somebody away, or were forced
	lateShelf               // holds that expired, or kept somebody waiting
	longShelf               // holds that are notable only for their length
	shelfKinds
)

var holdShelves = []shelfKind{inTheWayShelf, lateShelf, longShelf}

// fact is an *End or a *Refused.
type fact interface {
	shelf() shelfKind
	about() (key string, who *Identity, ended Time)
	// bytes is about the memory that it takes, with its record and its share of all indexes.
	bytes() int
	appendTo(b []byte) []byte
	needsRules5() bool
}

func (e *End) shelf() shelfKind {
	switch {
	case e.InTheWay || e.Reason == EndForced:
		return inTheWayShelf
	case e.Reason == EndExpired || e.Ended > e.Deadline || e.Waited > notableAfter:
		return lateShelf
	}
	return longShelf
}

func (e *End) about() (string, *Identity, Time) { return e.Key, &e.Identity, e.Ended }
func (e *End) bytes() int                       { return endBytes + len(e.Key) + e.Identity.bytes() }

func (r *Refused) shelf() shelfKind                 { return refusalShelf }
func (r *Refused) about() (string, *Identity, Time) { return r.Key, &r.Identity, r.Ended }
func (r *Refused) bytes() int {
	return refusedBytes + len(r.Key) + len(r.OtherKey) + r.Identity.bytes() + r.By.bytes()
}

func (n *Identity) bytes() int { return len(n.Address) + len(n.SecretName) + len(n.Note) }

type recordID uint32

// record is a fact on its shelf.
type record struct {
	fact
	number uint64 // rises along all its lists

	// These two are about the story, and count only in its last record. Kept there, they need no
	// part of their own in the digest and in snapshots.
	lost         Time   // the latest end of a record of this key that may have been dropped
	inTheWayUpTo uint64 // the highest token that held the key at a refusal

	story                              *story
	client, host                       *group[uint32]
	onShelf, inStory, inClient, inHost container.Links[recordID]
	factDigest                         uint64
}

// story is the records of one key.
type story = group[string]

type shelf struct {
	records container.List[recordID]
	count   int
	bytes   int
	stories groups[string] // by key
	clients groups[uint32] // see likeness
	hosts   groups[uint32]
	lost    Time // as in a record, for all keys that have no story
}

type shelves struct {
	container.Slab[recordID, record]
	shelf        [shelfKinds]shelf
	lastRefusals map[asker]recordID
	lastNumber   uint64
	digest       uint64
	cursors      *[shelfKinds]recordCursor[recordID] // of the open snapshot, or nil
	scratch      []byte
}

// newShelves returns a history that knows nothing of the time before now.
func newShelves(now Time) *shelves {
	s := &shelves{lastRefusals: map[asker]recordID{}}
	for i := range s.shelf {
		s.shelf[i] = shelf{
			stories: newGroups[string](quietRecords), clients: newGroups[uint32](modestRecords), hosts: newGroups[uint32](modestRecords), lost: now,
		}
	}
	return s
}

func (s *shelves) shelfLinks(id recordID) *container.Links[recordID]  { return &s.At(id).onShelf }
func (s *shelves) storyLinks(id recordID) *container.Links[recordID]  { return &s.At(id).inStory }
func (s *shelves) clientLinks(id recordID) *container.Links[recordID] { return &s.At(id).inClient }
func (s *shelves) hostLinks(id recordID) *container.Links[recordID]   { return &s.At(id).inHost }

// add keeps e as the newest record. The caller must trim its shelf.
func (s *shelves) add(e fact, inTheWayUpTo uint64) {
	s.lastNumber++
	r := record{fact: e, number: s.lastNumber, lost: s.shelf[e.shelf()].lost, inTheWayUpTo: inTheWayUpTo}
	key, _, _ := e.about()
	if story := s.shelf[e.shelf()].stories.byName[key]; story != nil {
		r.takeOver(s.At(story.records.Last))
	}
	s.insert(&r)
}

// takeOver prepares r for becoming the last record of a story.
func (r *record) takeOver(last *record) {
	r.lost, r.inTheWayUpTo = last.lost, max(r.inTheWayUpTo, last.inTheWayUpTo)
}

// insert enters a copy of a new record into its story and all indexes.
func (s *shelves) insert(from *record) {
	id, r := s.Add()
	*r = *from
	sh := &s.shelf[r.shelf()]
	key, who, _ := r.about()
	host, client := likeness(who)
	r.story, r.client, r.host = sh.stories.join(key), sh.clients.join(client), sh.hosts.join(host)
	if refused, ok := r.fact.(*Refused); ok {
		s.lastRefusals[askerOf(r.story, refused)] = id
	}
	sh.count++
	s.link(id)
}

// rewrite lets change alter a fact, though not its key or its client, and makes it the newest.
func (s *shelves) rewrite(id recordID, inTheWayUpTo uint64, change func(fact)) {
	r := s.At(id)
	last := s.At(r.story.records.Last)
	s.unlink(id)
	change(r.fact)
	r.takeOver(last)
	s.lastNumber++
	r.number, r.inTheWayUpTo = s.lastNumber, max(r.inTheWayUpTo, inTheWayUpTo)
	s.link(id)
}

// link enters a record into all that depends on its content: its lists, the size and the digest.
func (s *shelves) link(id recordID) {
	r := s.At(id)
	sh := &s.shelf[r.shelf()]
	sh.records.Push(id, s.shelfLinks)
	r.story.records.Push(id, s.storyLinks)
	r.client.records.Push(id, s.clientLinks)
	r.host.records.Push(id, s.hostLinks)
	sh.bytes += r.bytes()
	s.scratch = r.appendTo(s.scratch[:0])
	r.factDigest = mixBytes(seedHistory, s.scratch)
	s.digest += r.digest()
}

// unlink undoes link.
func (s *shelves) unlink(id recordID) {
	r := s.At(id)
	sh := &s.shelf[r.shelf()]
	s.willChange(id)
	sh.records.Remove(id, s.shelfLinks)
	r.story.records.Remove(id, s.storyLinks)
	r.client.records.Remove(id, s.clientLinks)
	r.host.records.Remove(id, s.hostLinks)
	sh.bytes -= r.bytes()
}

// willChange must be called before a record changes or goes, because an open snapshot and the
// digest both need the old one.
func (s *shelves) willChange(id recordID) {
	r := s.At(id)
	if s.cursors != nil {
		s.cursors[r.shelf()].willChange(id)
	}
	s.digest -= r.digest()
}

func (r *record) digest() uint64 {
	return mixAll(r.factDigest, r.number, uint64(r.lost), r.inTheWayUpTo)
}

func (k shelfKind) bytesMax() int {
	if k == refusalShelf {
		return refusalShelfBytes
	}
	return holdShelfBytes
}

// trim drops records until a shelf is within its share.
func (s *shelves) trim(kind shelfKind, now Time) {
	for sh := &s.shelf[kind]; sh.bytes > kind.bytesMax(); {
		s.drop(s.leastMissed(sh, now))
	}
}

func (s *shelves) leastMissed(sh *shelf, now Time) recordID {
	if _, _, ended := s.At(sh.records.First).about(); now-ended > staleAfter {
		return sh.records.First
	}
	if story := sh.stories.mostCrowded(); story != nil {
		return s.mostCommon(story)
	}
	if client := sh.clients.mostCrowded(); client != nil {
		return client.records.First
	}
	if host := sh.hosts.mostCrowded(); host != nil {
		return host.records.First
	}
	return sh.records.First
}

// mostCommon returns, among the oldest records of a crowded story, the first of those that most
// others are like.
func (s *shelves) mostCommon(st *story) (common recordID) {
	var ids [quietRecords]recordID
	var hosts, clients [quietRecords]*group[uint32]
	for i, id := 0, st.records.First; i < quietRecords; i++ {
		r := s.At(id)
		ids[i], hosts[i], clients[i], id = id, r.host, r.client, r.inStory.Next
	}
	most := 0
	for i := range ids {
		alike := 0
		for j := i; j < len(ids); j++ {
			if hosts[j] == hosts[i] {
				alike++
			}
			if clients[j] == clients[i] {
				alike++
			}
		}
		if alike > most {
			common, most = ids[i], alike
		}
		if most >= 2*(len(ids)-i-1) { // none of the rest can have more
			break
		}
	}
	return common
}

// likeness returns a hash of a client's host and secret, and one that includes its note without the
// hexadecimal digits: the runs of one job tend to differ in a number, a date or a UUID.
func likeness(who *Identity) (host, client uint32) {
	h := mixBytes(mixBytes(seedHistory, []byte(hostOf(who.Address))), []byte(who.SecretName))
	letters := make([]byte, 0, NoteMax)
	for _, c := range []byte(who.Note) {
		if lower := c | 0x20; (c < '0' || c > '9') && (lower < 'a' || lower > 'f') {
			letters = append(letters, c)
		}
	}
	return uint32(h), uint32(mixBytes(h, letters))
}

// drop forgets a record, and notes that it did.
func (s *shelves) drop(id recordID) {
	r := s.At(id)
	sh, story := &s.shelf[r.shelf()], r.story
	_, _, ended := r.about()
	s.unlink(id)
	sh.count--
	sh.stories.leave(story)
	sh.clients.leave(r.client)
	sh.hosts.leave(r.host)
	if refused, ok := r.fact.(*Refused); ok {
		if asker := askerOf(story, refused); s.lastRefusals[asker] == id {
			delete(s.lastRefusals, asker)
		}
	}
	if story.count == 0 {
		sh.lost = max(sh.lost, r.lost, ended)
	} else {
		last := s.At(story.records.Last)
		s.willChange(story.records.Last)
		last.lost, last.inTheWayUpTo = max(last.lost, r.lost, ended), max(last.inTheWayUpTo, r.inTheWayUpTo) // r may have been the last
		s.digest += last.digest()
	}
	s.Remove(id)
}

// newestFirst calls f for the facts of key, or of all keys if it is empty, on some shelves.
func (s *shelves) newestFirst(key string, kinds []shelfKind, f func(fact) bool) {
	var next [shelfKinds]recordID
	links := s.shelfLinks
	for _, kind := range kinds {
		if sh := &s.shelf[kind]; key == "" {
			next[kind] = sh.records.Last
		} else if story := sh.stories.byName[key]; story != nil {
			next[kind], links = story.records.Last, s.storyLinks
		}
	}
	for {
		var newest *recordID
		for i, id := range next {
			if id != 0 && (newest == nil || s.At(id).number > s.At(*newest).number) {
				newest = &next[i]
			}
		}
		if newest == nil || !f(s.At(*newest).fact) {
			return
		}
		*newest = links(*newest).Prev
	}
}

// lost returns the latest end of a record that a shelf may have dropped: of key or, if that is
// empty, of any key that matches.
func (s *shelves) lost(kind shelfKind, key string, match func(string) bool) Time {
	sh := &s.shelf[kind]
	if story := sh.stories.byName[key]; story != nil {
		return s.At(story.records.Last).lost
	}
	lost := sh.lost
	if key == "" {
		//tidy:unordered it takes the maximum
		for _, story := range sh.stories.byName {
			if own := s.At(story.records.Last).lost; own > lost && match(story.name) {
				lost = own
			}
		}
	}
	return lost
}
