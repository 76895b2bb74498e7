package lock

import (
	"cmp"
	"math/bits"

	"ticketing/lock/internal/container"
)

// sharers is the holders of a key that has had several at once, by deadline.
type sharers struct {
	*container.Tree[expiry, grantID]
	byToken   *container.Tree[uint64, grantID]
	withLimit map[int]int // how many have each limit; no count is 0
	places    placeSet    // those that are taken

	// expired is how many have a deadline before countedTo. See expiredAt.
	expired   int
	countedTo Time
}

// expiry sorts grants by deadline, then by token.
type expiry struct {
	deadline Time
	token    uint64
}

func expiryOf(g *grant) expiry { return expiry{g.deadline(), g.token()} }

func (a expiry) compare(b expiry) int {
	if a.deadline != b.deadline {
		return cmp.Compare(a.deadline, b.deadline)
	}
	return cmp.Compare(a.token, b.token)
}

func newSharers() *sharers {
	return &sharers{
		Tree:      container.NewTree[expiry, grantID](expiry.compare),
		byToken:   container.NewTree[uint64, grantID](cmp.Compare[uint64]),
		withLimit: map[int]int{},
	}
}

func (t *Table) sharersOf(key keyID) *sharers {
	if d := t.detailsOf(key); d != nil {
		return d.sharers
	}
	return nil
}

func (t *Table) addSharer(s *sharers, id grantID) {
	g := t.grants.At(id)
	s.ReplaceOrInsert(expiryOf(g), id)
	s.byToken.ReplaceOrInsert(g.token(), id)
	if g.deadline() < s.countedTo {
		s.expired++
	}
	s.withLimit[t.profiles.At(g.profile).limit.holders()]++
	if place, ok := t.placeOf(g); ok {
		s.places.add(place)
	}
}

func (t *Table) removeSharer(s *sharers, id grantID) {
	g := t.grants.At(id)
	s.Delete(expiryOf(g))
	s.byToken.Delete(g.token())
	if g.deadline() < s.countedTo {
		s.expired--
	}
	most := t.profiles.At(g.profile).limit.holders()
	s.withLimit[most]--
	if s.withLimit[most] == 0 {
		delete(s.withLimit, most)
	}
	if place, ok := t.placeOf(g); ok {
		s.places.remove(place)
	}
}

// expiredAt returns how many of the holders are expired. It counts each only once, however
// many acquires ask. The count stays true because an expired lease is never renewed.
func (s *sharers) expiredAt(now Time) int {
	s.From(expiry{deadline: s.countedTo}, func(e expiry, _ grantID) bool {
		if e.deadline <= now {
			s.expired++
		}
		return e.deadline <= now
	})
	s.countedTo = now + 1
	return s.expired
}

// placeTaken reports whether a holder of key has that place.
func (t *Table) placeTaken(key keyID, place int) bool {
	if s := t.sharersOf(key); s != nil {
		return s.places.has(place)
	}
	if t.holderCount(key) == 0 {
		return false
	}
	taken, ok := t.placeOf(t.grants.At(t.keys.At(key).holder))
	return ok && taken == place
}

// lowestFreePlace returns the lowest place that no holder of key has.
func (t *Table) lowestFreePlace(key keyID) int {
	if s := t.sharersOf(key); s != nil {
		return s.places.lowestFree()
	}
	if t.placeTaken(key, 0) {
		return 1
	}
	return 0
}

// placeSet is a bit set of places, of at most 1,024 words.
type placeSet []uint64

func (s *placeSet) add(place int) {
	for len(*s) <= place/64 {
		*s = append(*s, 0)
	}
	(*s)[place/64] |= 1 << (place % 64)
}

func (s placeSet) remove(place int) { s[place/64] &^= 1 << (place % 64) }

func (s placeSet) has(place int) bool { return place/64 < len(s) && s[place/64]&(1<<(place%64)) != 0 }

func (s placeSet) lowestFree() int {
	for i, word := range s {
		if ^word != 0 {
			return 64*i + bits.TrailingZeros64(^word)
		}
	}
	return 64 * len(s)
}
