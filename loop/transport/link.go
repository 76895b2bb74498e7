package transport

import (
	"time"
)

// Link is what this node knows about its way to a member.
type Link struct {
	// Fallback is the address at which the member is connected in place of its listed one, or "".
	Fallback string
	// DialError says why the last attempt to connect has failed. It is empty after one that succeeded.
	DialError string
	// Applicant says that the last attempt has reached an applicant in place of the member. It is set only in a
	// cluster in memory, where that is what every restart looks like.
	Applicant bool
	// RoundTrip is how long the member's answers have taken lately. It is 0 unless this node has led
	// or tried to.
	RoundTrip time.Duration
	// ShortestRoundTrip is how long they take if they wait in no queue. It is 0 if RoundTrip is, or if none has come in time.
	ShortestRoundTrip time.Duration
}

// Links returns the links by NodeID-1. Only the driving goroutine may call it.
func (t *Transport) Links() []Link {
	links := make([]Link, len(t.members))
	for i, m := range t.members {
		r := m.route.Load()
		if r == nil {
			continue
		}
		if m.out != nil && m.out.address != r.address {
			links[i].Fallback = m.out.address
		}
		links[i].DialError, _ = r.dialError.Load().(string)
		links[i].Applicant = r.applicant.Load()
		links[i].RoundTrip = m.roundTrips.lately.Summary(time.Duration(t.driver.Clock())).Typical
		links[i].ShortestRoundTrip = min(m.roundTrips.distance.shortest, links[i].RoundTrip)
	}
	return links
}
