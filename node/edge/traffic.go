package edge

import (
	"cmp"

	"ticketing/lock"
)

// Traffic is what one client has sent since the last TakeTraffic. A client may have several.
type Traffic struct {
	Name, Address string
	// Refusals are acquires that have ended without a grant: the key stayed held, the server
	// was busy, or the client lacked the right. A renewal or release by holder ID that is refused
	// counts too, unless it has only found nothing held.
	Requests, Refusals uint64
}

// trafficLog says where there is traffic to take, so that an idle connection costs nothing.
type trafficLog struct {
	active []lock.Conn // connections that have counts; some may be listed twice, or have been closed
	ended  []Traffic   // of closed connections, and of HTTP callers
}

// connTraffic is what a connection has counted. A gateway's counts stay 0, since they are its callers'.
type connTraffic struct {
	requests, refusals uint64
	// callers has the refusal to count for each such request of a gateway that is unanswered, by number. The
	// answer comes when the connection has long been speaking for others. It is nil for other connections.
	callers map[uint64]Traffic
}

// countRequest and countAnswer are on the path of every request, and short enough to be inlined.
func (e *Edge) countRequest(c *Conn, r *Request) {
	if c.traffic.requests++; c.traffic.requests == 1 {
		e.countFirstRequest(c, r)
	}
}

func (e *Edge) countFirstRequest(c *Conn, r *Request) {
	if c.traffic.callers == nil {
		e.traffic.active = append(e.traffic.active, c.id)
		return
	}
	e.endTraffic(c)
	if r.Op.acquires() || r.Op.isJobRequest() {
		c.traffic.callers[r.ID] = Traffic{Name: c.client.SecretName, Address: c.client.Address, Refusals: 1}
	}
}

// countAnswer must be called for each answer to a request, or a gateway's callers would pile up.
func (e *Edge) countAnswer(c *Conn, id uint64, refused bool) {
	if refused || c.traffic.callers != nil {
		e.countRareAnswer(c, id, refused)
	}
}

func (e *Edge) countRareAnswer(c *Conn, id uint64, refused bool) {
	if c.traffic.callers == nil {
		if c.traffic.refusals++; c.traffic.refusals == 1 {
			e.traffic.active = append(e.traffic.active, c.id)
		}
		return
	}
	if refusal, ok := c.traffic.callers[id]; ok && refused {
		e.traffic.ended = append(e.traffic.ended, refusal)
	}
	delete(c.traffic.callers, id)
}

// endTraffic moves the counts of c to the log.
func (e *Edge) endTraffic(c *Conn) {
	t := Traffic{c.client.SecretName, c.client.Address, c.traffic.requests, c.traffic.refusals}
	if t.Requests+t.Refusals == 0 {
		return
	}
	if c.client.Rights != nil {
		t.Name = cmp.Or(c.client.Rights.Name(), t.Name) // a revoked secret keeps its last name
	}
	e.traffic.ended, c.traffic.requests, c.traffic.refusals = append(e.traffic.ended, t), 0, 0
}

// HasTraffic reports whether TakeTraffic may find any.
func (e *Edge) HasTraffic() bool { return len(e.traffic.active)+len(e.traffic.ended) > 0 }

// TakeTraffic calls f for what has been counted since the last call. Until then it takes memory.
func (e *Edge) TakeTraffic(f func(*Traffic)) {
	log := &e.traffic
	for _, id := range log.active {
		if c := e.find(id); c != nil {
			e.endTraffic(c)
		}
	}
	for i := range log.ended {
		f(&log.ended[i])
	}
	if log.active, log.ended = log.active[:0], log.ended[:0]; cap(log.ended) > trafficKeepLen {
		*log = trafficLog{}
	}
}
