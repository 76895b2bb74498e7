package edge

import (
	"cmp"

	"ticketing/lock"
)

// Traffic is what one client has sent since the last TakeTraffic. A client may have several.
type Traffic struct {
	Name, Address string
	// Refusals are acquires that have ended without a grant: the key stayed held, the server
	// was busy, or the client lacked the right.
	Requests, Refusals uint64
}

// trafficLog has the Traffic of the clients that were active. Each connection remembers the number of
// its entry, so a request costs no look-up, and an idle connection costs nothing.
type trafficLog struct {
	entries []Traffic
	taken   uint64 // how many entries there were before these; they are numbered from 1
}

// connTraffic is a connection's part of the trafficLog.
type connTraffic struct {
	entry uint64 // the number of its latest; 0 after a change of the caller
	// callers has the caller of each unanswered acquire of a gateway, by request number. The
	// answer comes when the connection has long been speaking for others.
	callers map[uint64]Traffic
}

func (e *Edge) trafficOf(c *Conn) *Traffic {
	if c.traffic.entry <= e.traffic.taken {
		e.beginTraffic(c)
	}
	return &e.traffic.entries[c.traffic.entry-e.traffic.taken-1]
}

func (e *Edge) beginTraffic(c *Conn) {
	name := c.client.SecretName
	if c.client.Rights != nil {
		name = cmp.Or(c.client.Rights.Name(), name) // a revoked secret keeps its last name
	}
	e.traffic.entries = append(e.traffic.entries, Traffic{Name: name, Address: c.client.Address})
	c.traffic.entry = e.traffic.taken + uint64(len(e.traffic.entries))
}

func (e *Edge) countRequest(c *Conn, r *Request) {
	e.trafficOf(c).Requests++
	if c.traffic.callers != nil && r.Op.acquires() {
		c.traffic.callers[r.ID] = Traffic{Name: c.client.SecretName, Address: c.client.Address, Refusals: 1}
	}
}

// countAnswer must be called for each answer to a request, or a gateway's callers would pile up.
func (e *Edge) countAnswer(c *Conn, id uint64, result lock.Result) {
	if refused := result == lock.TimedOut || result == lock.Busy; refused || c.traffic.callers != nil {
		e.countRareAnswer(c, id, refused)
	}
}

// countRareAnswer is apart so that countAnswer is inlined.
func (e *Edge) countRareAnswer(c *Conn, id uint64, refused bool) {
	if c.traffic.callers == nil {
		e.trafficOf(c).Refusals++
	} else if refusal, ok := c.traffic.callers[id]; ok && refused {
		e.traffic.entries = append(e.traffic.entries, refusal)
	}
	delete(c.traffic.callers, id)
}

// HasTraffic reports whether TakeTraffic would find any.
func (e *Edge) HasTraffic() bool { return len(e.traffic.entries) > 0 }

// TakeTraffic calls f for what has been counted since the last call. Until then it takes memory.
func (e *Edge) TakeTraffic(f func(*Traffic)) {
	log := &e.traffic
	for i := range log.entries {
		f(&log.entries[i])
	}
	log.taken += uint64(len(log.entries))
	if log.entries = log.entries[:0]; cap(log.entries) > trafficKeepLen {
		log.entries = nil
	}
}
