package benchmarks

import (
	"fmt"
	"net"
	"os"
	"syscall"
)

// conn is one connection of the load: its pairs, and the bytes on their way.
// It belongs to one worker.
type conn struct {
	w     *worker
	index int      // in the worker's conns
	file  *os.File // keeps fd open
	fd    int
	pairs []pair
	// order: for drivers whose replies come in order, which slots have asked. Each
	// has at most one request open.
	order ring[uint16]
	set   [][]byte // for wire 3: the keys of a set

	grpc     *grpcConn // for etcd, as are the next two
	lease    uint64
	response []byte // the last message received

	in     []byte // the start of a reply that is not whole
	out    []byte // what is to be written
	hungry bool   // waits until more can be written

	touched bool // pace: has something to write
}

func newConn(w *worker, slots int) *conn {
	return &conn{w: w, index: len(w.conns), pairs: make([]pair, slots), order: newRing[uint16](slots)}
}

// slotOf finds the pair with this token or stream, or returns -1.
func (c *conn) slotOf(token uint64) int {
	for slot := range c.pairs {
		if c.pairs[slot].token == token {
			return slot
		}
	}
	return -1
}

// roundTrip sends c.out on a blocking connection and returns the next reply.
func (c *conn) roundTrip(nc net.Conn) (reply, error) {
	for {
		r, n, err := c.w.driver.parse(c.in, c)
		c.in = c.in[n:]
		if err != nil || r.verdict != 0 {
			return r, err
		}
		if n > 0 {
			continue
		}
		if _, err := nc.Write(c.out); err != nil {
			return r, err
		}
		if n, err = nc.Read(c.w.buf); err != nil {
			return r, err
		}
		c.in, c.out = append(c.in, c.w.buf[:n]...), c.out[:0]
	}
}

// begin starts the next pair in a slot, if there is to be another. It counts from
// now.
func (c *conn) begin(slot int, now int64) {
	p := &c.pairs[slot]
	if !c.w.next(p) {
		p.state = idle
		return
	}
	p.began = now
	c.w.open++
	c.acquire(slot)
}

func (c *conn) acquire(slot int) {
	c.pairs[slot].state = acquiring
	c.out = c.w.driver.acquire(c.out, c, slot)
}

// turn takes in what there is to read, at the time now, and writes what follows
// from it.
func (c *conn) turn(now int64) error {
	b := c.w.buf
	kept := copy(b, c.in)
	n, err := syscall.Read(c.fd, b[kept:])
	switch {
	case err == syscall.EAGAIN || err == syscall.EINTR:
		return nil
	case err != nil:
		return fmt.Errorf("read: %w", err)
	case n == 0:
		return errHungUp
	}
	taken, err := c.replies(b[:kept+n], now)
	if err != nil {
		return err
	}
	c.in = append(c.in[:0], b[taken:kept+n]...)
	return c.flush()
}

// replies acts on all whole replies in b.
func (c *conn) replies(b []byte, now int64) (taken int, err error) {
	for {
		r, n, err := c.w.driver.parse(b[taken:], c)
		if n == 0 || err != nil {
			return taken, err
		}
		taken += n
		if r.verdict == 0 {
			continue
		}
		if err := c.act(r, now); err != nil {
			return taken, err
		}
	}
}

// act moves a pair on.
func (c *conn) act(r reply, now int64) error {
	p := &c.pairs[r.slot]
	wanted := acquiring
	if r.verdict == released || r.verdict == notHeld {
		wanted = releasing
	}
	if p.state != wanted {
		return fmt.Errorf("%w: verdict %d on a pair in state %d", errStray, r.verdict, p.state)
	}
	switch r.verdict {
	case granted:
		if c.w.holding {
			c.finish(r.slot, true, now)
			return nil
		}
		if p.timesOut {
			return errNotHeld
		}
		p.state = releasing
		c.out = c.w.driver.release(c.out, c, r.slot)
	case held:
		if p.timesOut {
			c.countTimeout(r.slot, now)
		} else {
			c.ask(r.slot, now)
		}
	case released:
		c.finish(r.slot, true, now)
	case refused, notHeld:
		c.finish(r.slot, false, now)
	}
	return nil
}

// ask sends an acquire again. At the end of a run nobody waits for it any more,
// and a key that was to be held is held by somebody else.
func (c *conn) ask(slot int, now int64) {
	switch {
	case c.w.holding:
		c.finish(slot, false, now)
	case !c.w.counting():
		c.next(slot, now)
	default:
		c.w.retries++
		c.acquire(slot)
	}
}

// countTimeout counts an acquire that timed out, as it was to, and how much later than
// it had asked for.
func (c *conn) countTimeout(slot int, now int64) {
	if c.w.counting() {
		c.w.timedOut++
		c.w.late.add(now - c.pairs[slot].began - int64(c.w.timeoutWait))
	}
	c.next(slot, now)
}

// finish counts a pair.
func (c *conn) finish(slot int, well bool, now int64) {
	switch {
	case !well:
		c.w.errors++
	case c.w.counting():
		c.w.pairs++
		c.w.latency.add(now - c.pairs[slot].began)
	}
	c.next(slot, now)
}

// next is what a slot does after a pair: begin another, or wait for its time.
func (c *conn) next(slot int, now int64) {
	c.w.open--
	if c.w.pace == nil {
		c.begin(slot, now)
		return
	}
	c.pairs[slot].state = idle
	c.w.pace.free.push(freeSlot{c, slot})
}

// flush writes as much as the socket takes.
func (c *conn) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	n, err := syscall.Write(c.fd, c.out)
	switch {
	case err == syscall.EAGAIN || err == syscall.EINTR:
		n = 0
	case err != nil:
		return fmt.Errorf("write: %w", err)
	}
	c.out = c.out[:copy(c.out, c.out[n:])]
	if hungry := len(c.out) > 0; hungry != c.hungry {
		c.hungry = hungry
		return c.w.watch(c, syscall.EPOLL_CTL_MOD)
	}
	return nil
}
