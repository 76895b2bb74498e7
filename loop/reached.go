package loop

import (
	"context"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
	"ticketing/node/edge"
)

// A leader that no lock client reaches makes way for a follower (see node/unreached.go). It must not overlook a
// client, because that one may reach no other member, and would lose its locks.
//
// Frames are not enough to go by. The Python client and the clients of wire 3 send no keep-alives, so one that holds a
// long lease or waits for a key sends nothing for minutes. Nor is an open connection enough, because the kernel keeps
// one for up to 25 s after a cut. But a client's machine acknowledges our keep-alives, and the kernel knows when it last did.
//
// The gateway's connections do not count, because any member serves its HTTP callers.

// lastHeard is when a frontend last read from an authenticated lock client, which may have left since.
type lastHeard struct {
	inThisTurn bool                    // a flag spares each read a look at the clock
	at         consensus.MonotonicTime // 0: never
}

func (h *lastHeard) stamp(now consensus.MonotonicTime) {
	if h.inThisTurn {
		*h = lastHeard{at: now}
	}
}

// ReachedByClients reports whether any authenticated lock client has been heard within the time for which a healthy
// one stays silent. If ctx or the server ends first, it reports true. Any goroutine.
func (s *Server) ReachedByClients(ctx context.Context) bool {
	for _, l := range s.loops {
		more := true
		for first := 0; more; first += silenceChecksPerTurn {
			reached := false
			done := make(chan struct{})
			l.call(func() {
				reached, more = l.reachedInSlots(first)
				close(done)
			})
			if s.awaitCall(ctx, done) != nil || reached {
				return true
			}
		}
	}
	return false
}

// reachedInSlots is one step of ReachedByClients, for the connections in the edge's slots from first on.
func (f *frontend) reachedInSlots(first int) (reached, more bool) {
	now := f.clock()
	f.heard.stamp(now)
	if f.heard.at != 0 && now < after(f.heard.at, f.limits.Silence) {
		return true, false
	}
	more = f.edge.VisitSlots(first, silenceChecksPerTurn, func(c *edge.Conn) {
		reached = reached || f.isLiveClient(c.Context.(*conn))
	})
	return reached, more
}

func (f *frontend) isLiveClient(c *conn) bool {
	return !c.protocol.gateway && socket.SilentFor(c.link.sock.Fd()) < f.limits.Silence
}
