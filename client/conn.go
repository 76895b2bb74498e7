package client

import (
	"fmt"
	"net"
	"sync"
	"time"

	"ticketing/proto"
)

// conn is one connection to one server, after its handshake. All callers share it: send
// queues a request as a call, the goroutine in write sends the queued bytes in order, and
// the goroutine in read matches each answer, in whatever order they come, to its call.
//
// A connection goes through these phases, never backwards, and can end in any of them:
//
//  1. In use. The pool, which holds the Client's connections, sends new requests here.
//  2. Retired. The pool sends new requests elsewhere, but the connection stays open while
//     any caller waits for an answer on it, because closing it would cost the acquires
//     that wait at the server their positions in the queues. A connection retires when its
//     server rejects a request (it does not lead, for example) or is late with a renewal,
//     and when it has to get rid of abandoned calls, whose callers have given up.
//  3. Lingering. It is retired and no caller waits any more, so the writer sends what is
//     left and closes the sending side. The server then takes the connection's acquires
//     out of their queues; with a server that is too old for a request to withdraw one,
//     that is the only way out. The reader goes on for up to lingerTime, because a grant
//     may be under way. Unless the client sees and releases it, its key is held for nobody.
//  4. Ended. The socket is closed: by the server, or after an error, silence, lingerTime or
//     Client.Close. Every unanswered call fails, with an error that says whether it may
//     have taken effect. The connection repeats nothing; each caller decides whether to
//     try again on another one.
//
// So each call completes exactly once, with an answer or with an error. Locks that were
// granted do not belong to the connection: any other can renew and release them.
//
// Lock order: a goroutine that holds mu may take the pool's mu, but not the other way round.
type conn struct {
	pool     *pool
	node     *node // the server at the other end
	nc       net.Conn
	codec    codec
	features *features     // those of codec
	wake     chan struct{} // tells the writer to look at out and linger
	ended    chan struct{} // closed after cause is set, which may then be read without mu

	mu  sync.Mutex // guards the rest
	out []byte     // frames that the writer has not taken yet
	// calls are the unanswered calls, oldest first, by what their answer will echo. No list
	// is empty. Whoever removes a call from here completes it, and nobody else does.
	calls      map[replyKey][]*call
	callCounts       // always agrees with calls, until the connection ends
	latest     *call // the last that was queued; never nil, but numbered 0 before the first
	// probedAt is when the latest answered probe, a request without effect, was sent. Every
	// later answer was decided after that. It stays 0 if the protocol can renew a lease.
	probedAt time.Duration
	// answered is set once the server has decided a request. That shows that it worked, so
	// the pool forgets its earlier failures instead of pausing longer before the next dial.
	answered bool

	// The phase. Each field is set at most once, and the last two imply the first.
	retired bool
	linger  *time.Timer // set in phase 3; ends the connection. send queues nothing after it
	cause   error       // set in phase 4: why the connection ended
}

// call is one try of a request: one frame on one connection.
type call struct {
	request   request
	number    uint64        // on its connection, from 1; 0 if it was never queued
	sentAt    time.Duration // by the client's clock, before the bytes left
	abandoned bool          // no caller waits for it; guarded by the connection's mu

	done   chan struct{} // closed when answer or err is set
	answer answer
	err    error
}

// answer is what a server decided. Times are by the client's clock.
type answer struct {
	op      byte // a reply opcode of package proto
	token   uint64
	place   uint16        // in a semaphore
	sentAt  time.Duration // of the try that was answered
	since   time.Duration // the decision was made no earlier than this
	unknown bool          // an earlier try may have taken effect as well
}

func newConn(p *pool, n *node, nc net.Conn, codec codec) *conn {
	return &conn{
		pool: p, node: n, nc: nc, codec: codec, features: codec.features(),
		wake: make(chan struct{}, 1), ended: make(chan struct{}), calls: map[replyKey][]*call{}, latest: &call{},
	}
}

// repeatable reports whether r is an acquire that the server recognises when it comes again.
// The later try then replaces the earlier one, so a lost answer leaves no key held for nobody.
func (c *conn) repeatable(r *request) bool { return r.op == proto.OpAcquire && c.features.extended }

// send queues a request. If the connection lingers or has ended, the call fails at once.
func (c *conn) send(r request) *call {
	cl := &call{request: r, done: make(chan struct{})}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.cause != nil:
		cl.fail(abortedError{cause: c.cause})
	case c.linger != nil:
		cl.fail(abortedError{cause: errRetired})
	default:
		cl.number, cl.sentAt = c.latest.number+1, c.pool.client.now()
		var key replyKey
		c.out, key = c.codec.append(c.out, cl)
		c.calls[key], c.latest = append(c.calls[key], cl), cl
		c.count(cl, 1)
		c.wakeWriter()
	}
	return cl
}

func (cl *call) fail(err error) {
	cl.err = err
	close(cl.done)
}

func (c *conn) latestCall() *call {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest
}

// end closes the connection and fails its calls. Only the first cause counts.
func (c *conn) end(cause error) {
	c.mu.Lock()
	if c.cause != nil {
		c.mu.Unlock()
		return
	}
	if c.linger != nil {
		c.linger.Stop()
		cause = errRetired // we closed first, so whatever followed is no fault of the server
	}
	c.retire(cause)
	calls, open := c.calls, c.open
	c.cause, c.calls, c.out = cause, nil, nil
	c.mu.Unlock()

	if c.features.extended && open > 0 {
		reset(c.nc)
	}
	_ = c.nc.Close()
	close(c.ended)
	// An unanswered call may have taken effect, unless the server refused the secret or
	// redirected that very call. A redirect in wire 2 does not say which request it is for,
	// so we know that only if there was just one.
	_, moved := cause.(movedError)
	unknown := cause != ErrAuth && (!moved || open > 1)
	for _, queue := range calls {
		for _, cl := range queue {
			cl.fail(abortedError{cause: cause, unknown: unknown && !cl.request.probe, repeatable: c.repeatable(&cl.request)})
		}
	}
}

// receive handles the complete frames at the start of b. An error ends the connection.
func (c *conn) receive(b []byte) (taken int, err error) {
	for err == nil {
		var f serverFrame
		n, ok := c.codec.parse(b[taken:], &f)
		switch {
		case !ok:
			err = fmt.Errorf("%w: malformed frame: %q", ErrProtocol, b[taken:])
		case n == 0:
			return taken, nil
		case f.fatal != nil:
			err = f.fatal
		case f.leader != "":
			c.pool.followLeader(f.leader)
		case f.isAnswer:
			err = c.deliver(&f)
		}
		taken += n
	}
	if moved, ok := err.(movedError); ok {
		err = movedError{addr: moved.addr, known: c.pool.knows(moved.addr)}
	}
	return taken, err
}

// deliver completes the oldest call that f answers.
func (c *conn) deliver(f *serverFrame) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	queue := c.calls[f.to]
	if len(queue) == 0 || !f.answers(&queue[0].request) {
		return fmt.Errorf("%w: response %q for %d %q matches no request", ErrProtocol, f.op, f.to.id, f.to.key)
	}
	cl := queue[0]
	if len(queue) == 1 {
		delete(c.calls, f.to)
	} else {
		c.calls[f.to] = queue[1:]
	}
	c.count(cl, -1)
	defer c.retireIfAbandoned()
	if f.rejected != nil {
		c.retire(f.rejected) // first, or the caller's next try would come back to this server
		cl.fail(abortedError{cause: f.rejected, unknown: f.rejected == errIndeterminate, rejected: true})
		return nil
	}
	if cl.request.probe && !c.features.renewal {
		c.probedAt = max(c.probedAt, cl.sentAt)
	}
	c.answered, cl.answer = true, f.answer
	cl.answer.sentAt, cl.answer.since = cl.sentAt, max(cl.sentAt, c.probedAt)
	close(cl.done)
	return nil
}
