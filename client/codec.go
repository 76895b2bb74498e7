package client

import (
	"fmt"
	"time"

	"ticketing/proto"
)

// request is what the client asks of a server, in either protocol.
type request struct {
	op    proto.Op      // OpAcquire, OpRelease, OpKeep or OpWithdraw
	keys  []string      // sorted
	id    uint64        // acquire, withdraw: a random number that names the acquire; release, renewal: the token
	lease time.Duration // acquire, renewal
	probe bool          // it has no effect, and only shows that the leader answers

	caller *proto.Caller // whom the HTTP gateway asks for; nil everywhere else

	// The rest is for acquires.
	timeout time.Duration // the caller's whole wait; 0 tries once
	began   time.Duration // when that wait began, by the client's clock
	wait    time.Duration // the part of it that the latest try asked for
	limit   uint16        // the most holders; 0 means any number
	tries   uint16        // how often it has been sent with this id as an extended request
	note    []byte
}

// codec encodes and decodes the frames of one connection. The handshake chooses it.
type codec interface {
	features() *features
	// append adds the frame of a call to b, and returns what its answer will echo.
	append(b []byte, cl *call) ([]byte, replyKey)
	// parse reads the first frame of b. It returns 0, true if that is incomplete.
	parse(b []byte, f *serverFrame) (n int, ok bool)
}

// features describes what a codec can express.
type features struct {
	keepAlives bool // both sides send them, so silence means a dead connection
	renewal    bool
	sets       bool
	extended   bool // limits, notes, withdrawal, and retries that replace earlier tries

	unit, maxWait, maxLease time.Duration // waits and leases are multiples of unit

	remedy string // how the user gets what is missing
}

// check returns ErrUnsupported if r cannot be expressed. A note is simply left out.
func (f *features) check(r *request) error {
	var missing string
	switch {
	case len(r.keys) > 1 && !f.sets:
		missing = "a key set"
	case r.op == proto.OpAcquire && r.limit != 1 && !f.extended:
		missing = "a key with several holders"
	case r.op == proto.OpWithdraw && !f.extended:
		missing = "withdrawal"
	case r.op == proto.OpKeep && !f.renewal:
		missing = "renewal"
	case r.lease%f.unit != 0 || r.lease > f.maxLease:
		missing = fmt.Sprint("a lease of ", r.lease)
	case r.timeout%f.unit != 0:
		missing = fmt.Sprint("a wait of ", r.timeout)
	default:
		return nil
	}
	return unsupportedError(missing + " " + f.remedy)
}

// replyKey is what an answer echoes of its request. Requests with the same
// replyKey, such as a renewal and a release of one lock, are answered in order.
type replyKey struct {
	op  proto.Op // wire 2 only; renewals count as OpRelease
	id  uint64
	key string // wire 2 only
}

// serverFrame is one decoded frame. A keep-alive leaves it empty.
type serverFrame struct {
	fatal  error  // the frame ends the connection
	leader string // the frame announces this leader

	isAnswer bool
	to       replyKey
	answer
	forOne, forSet bool  // the answer fits only a request for one key, or for several
	rejected       error // why the request was not decided
}

// answers reports whether f is a possible answer to r.
func (f *serverFrame) answers(r *request) bool {
	if set := len(r.keys) > 1; set && f.forOne || !set && f.forSet {
		return false
	}
	switch f.op {
	case proto.ReplyAcquired, proto.ReplyTimedOut, proto.ReplyBusy:
		return r.op == proto.OpAcquire
	case proto.ReplyReleased:
		return r.op == proto.OpRelease
	case proto.ReplyKept:
		return r.op == proto.OpKeep
	case proto.ReplyNotHeld:
		return r.op != proto.OpAcquire
	}
	return true
}
