package server

import (
	"maps"
	"slices"
	"sync"
	"time"

	"ticketing/proto/peer"
)

// diallerRemembered is how long a member's dial shows an applicant that the member's address
// leads to it. Members dial several times in that period.
const diallerRemembered = 10 * time.Second

// recentDiallers are the members that have dialled an applicant lately. It is safe for concurrent use.
type recentDiallers struct {
	mu       sync.Mutex
	lastDial map[peer.Dialler]time.Time
}

func (r *recentDiallers) note(d peer.Dialler, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lastDial == nil {
		r.lastDial = map[peer.Dialler]time.Time{}
	}
	r.lastDial[d] = now
}

func (r *recentDiallers) list(now time.Time) []peer.Dialler {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.lastDial, func(_ peer.Dialler, at time.Time) bool { return now.Sub(at) > diallerRemembered })
	return slices.Collect(maps.Keys(r.lastDial))
}
