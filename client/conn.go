package client

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"ticketing/proto"
)

// conn is one connection, after the handshake. Requests go out in the order of
// send and come back in any; a call is matched to its answer by what the answer
// echoes. Two goroutines work for it, a reader and a writer. It ends once, by
// end, and then fails every call that is still open.
//
// One that is retired gets no more calls. When nobody waits for those it has, it
// shuts its sending side: the server takes its acquires out of their queues,
// answers what it had decided before, and closes.
type conn struct {
	client *Client
	node   *node
	nc     wire

	mu       sync.Mutex
	out      []byte            // frames that the writer has not taken yet
	calls    map[match][]*call // open calls, the oldest first
	open     int               // number of calls in calls
	wanted   int               // of these, those that somebody waits for
	ghosts   int               // of the others, the acquires
	haunted  time.Duration     // when the last wait of a ghost ends, by the client's clock
	answered bool              // the server decided a request
	asked    time.Time         // when the latest request was queued
	sent     uint64            // requests ever queued
	// proven is when the latest request was sent, by the client's clock, that the
	// server has decided: what it decides from now on it decides after that.
	proven  time.Duration
	retired bool
	shut    bool          // nothing more goes out than what is in out
	linger  *time.Timer   // from shut on: ends the connection
	cause   error         // why the connection ended; nil while it lives
	wake    chan struct{} // holds one when there is something for the writer
	ended   chan struct{} // closed by end
}

// call is one request that was sent.
type call struct {
	request request
	number  uint64        // its own on the connection, from 1
	sentAt  time.Duration // by the client's clock, before the bytes left
	// done is closed when answer or err is set.
	done   chan struct{}
	answer answer
	err    error
	// abandoned: nobody waits any more; if it is granted it is given back.
	abandoned bool
}

// answer is what a server decided.
type answer struct {
	op    byte // that of proto
	token uint64
	// since is no later than the decision, by the client's clock: when the latest
	// request was sent of those that were decided before, or this one.
	since time.Duration
}

// newConn takes over nc. The caller starts read and write, each on a goroutine
// of its own.
func newConn(c *Client, n *node, nc wire) *conn {
	return &conn{
		client: c, node: n, nc: nc,
		calls: map[match][]*call{}, wake: make(chan struct{}, 1), ended: make(chan struct{}),
	}
}

// send queues a request. On a connection that takes no more the call fails at
// once.
func (c *conn) send(r request) *call {
	cl := &call{request: r, done: make(chan struct{})}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.cause != nil:
		cl.err = abortedError{cause: c.cause}
	case c.shut:
		cl.err = abortedError{cause: errRetired}
	default:
		c.queue(cl)
		return cl
	}
	close(cl.done)
	return cl
}

// queue holds mu.
func (c *conn) queue(cl *call) {
	cl.sentAt = c.client.now()
	c.sent++
	cl.number = c.sent
	var m match
	c.out, m = c.client.speech.append(c.out, cl)
	c.calls[m] = append(c.calls[m], cl)
	c.count(cl, 1)
	c.asked = time.Now()
	c.rouse()
}

// rouse tells the writer that there is something to do. It holds mu.
func (c *conn) rouse() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// end closes the connection and fails all open calls. Only the first cause
// counts.
//
// A conn's mu may be held when the Client's is taken, not the other way round.
func (c *conn) end(cause error) {
	c.mu.Lock()
	if c.cause != nil {
		c.mu.Unlock()
		return
	}
	if c.shut {
		cause = errRetired // whatever the other side made of it
	}
	c.cause = cause
	// An M answers one request and names none: it is known which only when
	// there is but one. Who has the wrong secret is not listened to at all.
	_, moved := cause.(movedError)
	err := abortedError{cause: cause, open: cause != ErrAuth && (!moved || c.open > 1)}
	calls, answered := c.calls, c.answered
	c.calls, c.out, c.open = nil, nil, 0
	close(c.ended)
	if c.linger != nil {
		c.linger.Stop()
	}
	c.mu.Unlock()

	_ = c.nc.Close()
	c.client.lose(c, cause, answered)
	for _, queue := range calls {
		for _, cl := range queue {
			cl.err = err
			close(cl.done)
		}
	}
}

// write is the writer's goroutine: it sends what has gathered, in one piece.
func (c *conn) write() {
	idle := time.NewTimer(keepAliveEvery)
	defer idle.Stop()
	if !c.client.speech.keepsAlive() {
		idle.Stop()
	}
	var buf []byte
	for {
		select {
		case <-c.ended:
			return
		case <-idle.C:
			buf = append(buf[:0], '\n')
		case <-c.wake:
			buf = c.takeOut(buf[:0])
		}
		if err := c.put(buf); err != nil {
			c.end(err)
			return
		}
		if c.done() {
			_ = c.nc.CloseWrite() // if that fails, the reader has an end too
			return
		}
		if c.client.speech.keepsAlive() {
			idle.Reset(keepAliveEvery)
		}
	}
}

// takeOut exchanges what is to be sent for an empty buffer.
func (c *conn) takeOut(empty []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.out
	c.out = empty
	return b
}

func (c *conn) put(b []byte) error {
	if err := c.nc.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err := c.nc.Write(b)
	return err
}

// done reports whether the sending side is to be shut now.
func (c *conn) done() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shut && len(c.out) == 0
}

// read is the reader's goroutine.
func (c *conn) read() {
	buf := make([]byte, 0, readBufferBytes)
	for {
		n, err := c.hear(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		taken, bad := c.frames(buf)
		switch {
		case bad != nil:
			c.end(bad)
			return
		case err != nil:
			c.end(readError(err))
			return
		}
		buf = buf[:copy(buf, buf[taken:])]
	}
}

// hear reads, for as long as a server may be silent. It counts from the latest
// request too: a server sends keep-alives only while nothing goes either way.
// Where there are none it reads without limit: whoever waits for an answer does so
// for his own time.
func (c *conn) hear(b []byte) (n int, err error) {
	if !c.client.speech.keepsAlive() {
		return c.nc.Read(b)
	}
	for from := time.Now(); ; {
		until := from.Add(silenceLimit)
		if err := c.nc.SetReadDeadline(until); err != nil {
			return 0, err
		}
		n, err := c.nc.Read(b)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		c.mu.Lock()
		from = c.asked
		c.mu.Unlock()
		if !from.Add(silenceLimit).After(until) {
			return 0, errSilent
		}
	}
}

func readError(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// frames takes in the whole frames that b begins with. An error ends the
// connection.
func (c *conn) frames(b []byte) (taken int, err error) {
	for {
		var h heard
		n, ok := c.client.speech.next(b[taken:], &h)
		if !ok {
			return taken, fmt.Errorf("%w: malformed frame: %q", ErrProtocol, b[taken:])
		}
		if n == 0 {
			return taken, nil
		}
		taken += n
		if err := c.reply(&h); err != nil {
			return taken, err
		}
	}
}

// reply takes in one frame.
func (c *conn) reply(h *heard) error {
	switch {
	case h.end != nil:
		if moved, ok := h.end.(movedError); ok {
			return movedError{addr: moved.addr, known: c.client.knows(moved.addr)}
		}
		return h.end
	case h.leader != "":
		c.client.lead(h.leader)
	case h.isAnswer:
		return c.decide(h)
	}
	return nil
}

// decide gives the oldest call that matches its answer.
func (c *conn) decide(h *heard) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	queue := c.calls[h.match]
	if len(queue) == 0 || !h.answers(&queue[0].request) {
		return fmt.Errorf("%w: response %v matches no request", ErrProtocol, h)
	}
	cl := queue[0]
	if len(queue) == 1 {
		delete(c.calls, h.match)
	} else {
		c.calls[h.match] = queue[1:]
	}
	c.count(cl, -1)
	if h.refused != nil {
		cl.err = abortedError{cause: h.refused, open: h.open, named: true}
		c.sendOff(h.refused) // before anybody asks again
	} else {
		c.answered = true
		c.proven = max(c.proven, h.proves(cl))
		cl.answer = answer{h.op, h.token, max(c.proven, cl.sentAt)}
	}
	close(cl.done)
	if cl.abandoned {
		c.giveBack(cl)
	}
	c.settle()
	return nil
}

// count adds an open call, or takes one away. It holds mu.
func (c *conn) count(cl *call, n int) {
	c.open += n
	switch {
	case !cl.abandoned:
		c.wanted += n
	case cl.request.Op == proto.OpAcquire:
		c.ghosts += n
	}
}
