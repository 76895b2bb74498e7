package client

import (
	"fmt"
	"net"
	"time"

	"ticketing/proto"
)

// request is what is asked of a server, on either wire. On wire 3 Keys are what it
// is about, one or more, and Key is nil.
type request struct {
	proto.Request
	Keys []string
}

// match is what an answer echoes of its request: on wire 3 its number alone. On
// wire 2 a release and a keep of one token are answered in order, by frames that
// may look the same.
type match struct {
	acquire bool
	id      uint64 // the owner of an acquire, else the token
	key     string
}

// speech is one of the wires, as a Client speaks it.
type speech interface {
	// handshake greets the server at addr.
	handshake(nc net.Conn, addr string, secret []byte) error
	// append adds the frame of a call to b, and says what its answer will echo.
	append(b []byte, cl *call) ([]byte, match)
	// next reads the first frame of b. 0 with ok: it is not whole yet.
	next(b []byte, h *heard) (n int, ok bool)
	// keepsAlive reports whether both sides send keep-alives.
	keepsAlive() bool
	// maxWait is the longest wait that the protocol can express, in seconds.
	maxWait() uint16
}

// heard is one frame of a server: one of end, leader and isAnswer, or nothing of
// importance.
type heard struct {
	end      error  // it ends the connection
	leader   string // the address of whoever leads now
	isAnswer bool
	// Of an answer: what it echoes, and either what was decided or why nothing was.
	match
	op      byte // that of proto
	token   uint64
	set     bool // it is about a set, or may be about one
	mayBe   bool
	refused error
	open    bool // what was refused may have taken effect
}

// answers reports whether h can be to r, of those that match.
func (h *heard) answers(r *request) bool {
	if !h.mayBe && h.set != (len(r.Keys) > 1) {
		return false
	}
	switch h.op {
	case proto.ReplyAcquired, proto.ReplyTimedOut, proto.ReplyBusy:
		return r.Op == proto.OpAcquire
	case proto.ReplyReleased:
		return r.Op == proto.OpRelease
	case proto.ReplyKept:
		return r.Op == proto.OpKeep
	case proto.ReplyNotHeld:
		return r.Op != proto.OpAcquire
	}
	return true
}

// proves is since when the decision must have come. A server that is at a cap may
// say so without the log, out of turn.
func (h *heard) proves(cl *call) time.Duration {
	if h.op == proto.ReplyBusy {
		return 0
	}
	return cl.sentAt
}

// String is for errors.
func (h *heard) String() string { return fmt.Sprintf("%q for %d %q", h.op, h.id, h.key) }
