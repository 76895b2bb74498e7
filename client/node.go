package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"
)

// node is one server as the Client sees it: at most one connection, or one
// attempt at one. The Client's mu guards it.
type node struct {
	addr    string
	conn    *conn
	attempt *attempt
	// failures in a row: attempts that failed and connections that ended before
	// the server had decided anything.
	failures int

	endpoint      string // the ip:port of the latest connection
	misconfigured bool   // according to the latest attempt
}

// attempt is a dial that any number of requests wait for. conn or err is set
// when done is closed.
type attempt struct {
	done chan struct{}
	conn *conn
	err  error
}

// connection returns the connection to the server that is thought to lead,
// dialled if need be. A failure moves the aim to the next server, so that
// calling again is the way to look for another.
func (c *Client) connection(ctx context.Context) (*conn, error) {
	c.mu.Lock()
	if c.life.Err() != nil {
		c.mu.Unlock()
		return nil, ErrClosed
	}
	n := c.node(c.aim)
	if cn := n.conn; cn != nil {
		c.mu.Unlock()
		return cn, nil
	}
	if n.attempt == nil {
		a, delay := &attempt{done: make(chan struct{})}, backoff(n.failures)
		n.attempt = a
		c.workers.Go(func() { c.connect(n, a, delay) })
	}
	a := n.attempt
	c.mu.Unlock()
	select {
	case <-a.done:
		return a.conn, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// node holds mu.
func (c *Client) node(addr string) *node {
	n := c.nodes[addr]
	if n == nil {
		n = &node{addr: addr}
		c.nodes[addr] = n
	}
	return n
}

// connect carries out one attempt.
func (c *Client) connect(n *node, a *attempt, delay time.Duration) {
	wait := time.NewTimer(delay)
	defer wait.Stop()
	select {
	case <-wait.C:
	case <-c.life.Done():
		c.finish(n, a, nil, ErrClosed)
		return
	}
	nc, err := c.dial(c.life, n.addr)
	if err != nil {
		c.finish(n, a, nil, err)
		return
	}
	cn := newConn(c, n, nc)
	c.finish(n, a, cn, nil)
	// Only now, so that the connection can't end before it is known.
	c.workers.Go(cn.read)
	c.workers.Go(cn.write)
}

// finish ends an attempt and tells those who wait for it.
func (c *Client) finish(n *node, a *attempt, cn *conn, err error) {
	c.mu.Lock()
	n.attempt, n.misconfigured = nil, misconfigured(err)
	closed := c.life.Err() != nil
	switch {
	case closed:
		err = ErrClosed
	case err != nil:
		n.failures++
		c.turnFrom(n.addr)
	default:
		n.conn = cn
		c.conns[cn] = struct{}{}
	}
	c.mu.Unlock()
	if closed && cn != nil {
		cn.end(ErrClosed)
	}
	a.conn, a.err = cn, err
	close(a.done)
}

// lose takes note that a connection is over, and whether the server had
// answered a request on it.
func (c *Client) lose(cn *conn, cause error, answered bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.conns, cn)
	if cause != errRetired {
		c.leaveOut(cn, cause, answered)
	}
}

// retire takes a connection out of use that has not failed.
func (c *Client) retire(cn *conn, answered bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if answered {
		cn.node.failures = 0
	}
	if cn.node.conn == cn {
		cn.node.conn = nil
	}
}

// passOver takes a connection out of use whose server sends requests elsewhere, or
// is silent.
func (c *Client) passOver(cn *conn, cause error, answered bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leaveOut(cn, cause, answered)
}

// leaveOut looks for another server than that of a connection which is still in use.
// It holds mu.
func (c *Client) leaveOut(cn *conn, cause error, answered bool) {
	n := cn.node
	if n.conn != cn {
		return
	}
	n.conn = nil
	if answered {
		n.failures = 0
	}
	n.failures++
	if moved, ok := cause.(movedError); ok && moved.known {
		c.aim = moved.addr
		return
	}
	c.turnFrom(n.addr)
}

// lead takes note of who leads now, as an L frame says.
func (c *Client) lead(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.knows(addr) {
		c.aim = addr
	}
}

// knows reports whether addr is one that the Client was given: it talks to no
// others, whoever names them.
func (c *Client) knows(addr string) bool { return slices.Contains(c.addrs, addr) }

// turnFrom aims at the next server in the list if addr is the one aimed at. It
// holds mu.
func (c *Client) turnFrom(addr string) {
	if c.aim == addr {
		c.aim = c.addrs[(slices.Index(c.addrs, addr)+1)%len(c.addrs)]
	}
}

// backoff is how long to wait before a dial, with jitter so that many clients
// don't come back at once.
func backoff(failures int) time.Duration {
	if failures == 0 {
		return 0
	}
	d := min(backoffMin<<min(failures-1, 10), backoffMax)
	return d/2 + rand.N(d/2)
}
