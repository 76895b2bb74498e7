// Package traffic counts requests and refusals by name and host, in bounded memory.
package traffic

import (
	"maps"
	"slices"
	"sync"
	"time"

	"ticketing/lock"
)

const (
	// Period is the time over which rates are averaged.
	Period = periodSeconds * time.Second

	periodSeconds = 3
	// lateness is how long the counts of a second may take to be added, once it is over.
	lateness = 200 * time.Millisecond
	// secondsKept has room for the period, a second that is just over, and the one that has begun.
	secondsKept = periodSeconds + 2
	// usersMax bounds the users of one second. One that has more than 2/usersMax of that second's
	// requests and refusals is never forgotten.
	usersMax = 4096
)

// Counts is a number of requests, and of acquires that were refused.
type Counts struct{ Requests, Refusals uint64 }

func (c Counts) plus(d Counts) Counts {
	return Counts{c.Requests + d.Requests, c.Refusals + d.Refusals}
}

// Meter keeps the counts of the last seconds, and each name's totals. Names are few, and their counts
// are exact. Of the users it keeps the heaviest. Its times are those of one monotonic clock. The zero
// value is ready, and safe for concurrent use.
type Meter struct {
	mu      sync.Mutex
	totals  map[string]Counts
	seconds [secondsKept]second
}

// second is what was counted in one second of the clock.
type second struct {
	number int64
	names  map[string]Counts
	users  map[lock.User]candidate
}

// candidate is a user's counts since it was last forgotten, and its claim to stay.
type candidate struct {
	Counts
	weight uint64
}

// Add counts what a user did in the second that at falls into.
func (m *Meter) Add(at time.Duration, user lock.User, c Counts) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.totals == nil {
		m.totals = map[string]Counts{}
	}
	m.totals[user.Name] = m.totals[user.Name].plus(c)
	number := int64(at / time.Second)
	s := &m.seconds[number%secondsKept]
	if s.names == nil || s.number < number {
		*s = second{number, map[string]Counts{}, map[lock.User]candidate{}}
	}
	if s.number > number { // too late for any rate
		return
	}
	s.names[user.Name] = s.names[user.Name].plus(c)
	old := s.users[user]
	s.users[user] = candidate{old.plus(c), old.weight + c.Requests + c.Refusals}
	if len(s.users) == usersMax {
		s.forgetLightUsers()
	}
}

// forgetLightUsers takes the median weight from every user, and drops those that have none left. This is
// the algorithm of Misra and Gries. Merely dropping the lighter half would let early users keep out a
// heavy one that comes later, a little at a time.
func (s *second) forgetLightUsers() {
	weights := make([]uint64, 0, len(s.users))
	for _, c := range s.users {
		weights = append(weights, c.weight)
	}
	slices.Sort(weights)
	median := weights[len(weights)/2]
	for user, c := range s.users {
		if c.weight <= median {
			delete(s.users, user)
		} else {
			s.users[user] = candidate{c.Counts, c.weight - median}
		}
	}
}

// Totals returns the counts of each name since the start.
func (m *Meter) Totals() map[string]Counts {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.totals)
}

// Recent returns the counts of the latest Period that is complete. Among very many users, those of
// light ones are too low or missing.
func (m *Meter) Recent(now time.Duration) (names map[string]Counts, users map[lock.User]Counts) {
	names, users = map[string]Counts{}, map[lock.User]Counts{}
	end := int64((now - lateness) / time.Second)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.seconds {
		if s.number < end-periodSeconds || s.number >= end {
			continue
		}
		for name, c := range s.names {
			names[name] = names[name].plus(c)
		}
		for user, c := range s.users {
			users[user] = users[user].plus(c.Counts)
		}
	}
	return names, users
}
