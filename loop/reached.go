package loop

import (
	"context"
	"time"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
	"ticketing/node"
	"ticketing/node/edge"
)

// A leader that no lock client reaches makes way for a follower (see node/unreached.go). It must not overlook a
// client, because that one may reach no other member, and would lose its locks.
//
// Frames are not enough to go by. The Python client and the clients of wire 3 send no keep-alives, so one that holds a
// long lease or waits for a key sends nothing for minutes. Requests also keep arriving when only our answers are lost.
// Nor is an open connection enough, because the kernel keeps one for up to 25 s after a cut. But a client's machine
// acknowledges what we send, even while the client is paused. So to ask a client is to send it a keep-alive, and its
// answer is that acknowledgement.
//
// The gateway's connections do not count, because any member serves its HTTP callers. Nor do relayed ones: if they kept
// this leader in place, the clients that ask for no relay would starve.

// lastHeard is what a frontend remembers of authenticated lock clients, which may have left since. A time of 0 is never.
type lastHeard struct {
	inThisTurn  bool                    // a flag spares each read a look at the clock
	at          consensus.MonotonicTime // of the last read
	arrivedAt   consensus.MonotonicTime // of the last handshake, which takes packets in both directions
	arrivedFrom string                  // the address of that client
}

func (h *lastHeard) stamp(now consensus.MonotonicTime) {
	if h.inThisTurn {
		h.inThisTurn, h.at = false, now
	}
}

// awaited has a connection's counters from when a roll call began to wait for its answer.
type awaited struct {
	call         consensus.MonotonicTime // the RollCall's Since
	acknowledged uint64
	repeated     uint32
}

// roll is the progress of one CallRoll. Its Ask counts down.
type roll struct {
	node.RollCall
	node.Attendance
}

// CallRoll asks as many lock clients as call allows, and returns the highest presence of any. It does not wait for
// answers, which a later call with the same Since finds. Any goroutine.
func (s *Server) CallRoll(ctx context.Context, call node.RollCall) (node.Attendance, error) {
	r := &roll{RollCall: call}
	slots := silenceChecksPerTurn
	if call.Ask > writesPerTurn {
		slots = writesPerTurn
	}
	for _, l := range s.loops {
		more := true
		for first := 0; more && !r.Best.HasAnswered(); first += slots {
			done := make(chan struct{})
			l.call(func() {
				more = l.callSlots(r, first, slots)
				close(done)
			})
			if err := s.awaitCall(ctx, done); err != nil {
				return node.Attendance{}, err
			}
		}
	}
	return r.Attendance, nil
}

// callSlots is one step of CallRoll, for the connections in some of the edge's slots.
func (f *frontend) callSlots(r *roll, first, slots int) (more bool) {
	now := f.clock()
	f.heard.stamp(now)
	switch {
	case f.heard.arrivedAt != 0 && f.heard.arrivedAt >= r.Since:
		r.note(node.Answered, f.heard.arrivedFrom)
	case f.heard.at != 0 && now < after(f.heard.at, f.limits.Silence):
		r.note(node.Left, "")
	}
	return f.edge.VisitSlots(first, slots, func(e *edge.Conn) {
		if c := e.Context.(*conn); r.concerns(c) {
			r.note(f.callClient(r, c, now), c.client.Address)
		}
	})
}

func (r *roll) note(p node.Presence, address string) {
	if p > r.Best {
		r.Attendance = node.Attendance{Best: p, Address: address}
	}
}

// concerns reports whether c is worth a system call, which most of many idle connections are not.
func (r *roll) concerns(c *conn) bool {
	switch {
	case r.Best.HasAnswered(), !c.protocol.isDirect():
		return false
	case c.protocol.keepAlive == nil:
		return r.Best < node.Unaskable
	}
	return r.Best < node.Unasked || r.Ask > 0 || c.lastSent >= r.Since || c.awaited.call == r.Since
}

// callClient returns the presence of c, and asks c if that is needed and allowed.
func (f *frontend) callClient(r *roll, c *conn, now consensus.MonotonicTime) node.Presence {
	d, known := socket.DeliveryOf(c.link.sock.Fd())
	isAwaited := c.awaited.call == r.Since
	switch {
	case known && d.SinceHeard >= f.limits.Silence:
		return node.Gone
	case !known, c.protocol.keepAlive == nil:
		return node.Unaskable
	case isAwaited && d.Acknowledged > c.awaited.acknowledged:
		if d.Repeated != c.awaited.repeated {
			return node.AnsweredLate
		}
		return node.Answered
	case !d.Outstanding && c.lastSent >= r.Since:
		return node.Answered
	case !d.Outstanding && d.Window > 0 && d.Window < askWindowMin:
		return node.Unaskable
	case !d.Outstanding && r.Ask == 0:
		return node.Unasked
	}
	if !isAwaited {
		c.awaited = awaited{call: r.Since, acknowledged: d.Acknowledged, repeated: d.Repeated}
	}
	if !d.Outstanding {
		r.Ask--
		f.write(c, c.protocol.keepAlive)
		return node.Missing
	}
	// A keep-alive would only queue behind the outstanding bytes, so those are the question. After a long outage, the
	// kernel takes seconds to repeat them, and until then the client's silence says nothing about the present.
	if d.SinceSent > time.Duration(now-r.AskedSince) {
		return node.Unasked
	}
	if r.IsWitnessed(c.client.Address) {
		return node.CutOff
	}
	return node.Missing
}
