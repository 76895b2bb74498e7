package workload

import (
	"context"
	"net"
	"time"

	"ticketing/jepsen/record"
	"ticketing/proto"
	"ticketing/test/kit/rawclient"
	"ticketing/test/model/history"
)

// connection returns one with a node that is known to lead, or to relay it to the leader.
func (c *client) connection() (*conn, error) {
	for c.pool.stopping.Err() == nil {
		c.mu.Lock()
		n := c.conn
		c.stuck = c.blackholed
		c.mu.Unlock()
		switch {
		case !c.awaitReachable(c.pool.stopping.Done()):
			return nil, errStopping
		case n == nil:
			c.connect()
		case n.spent():
			c.leave(n)
		case n.isOverstayed():
			n.end(errRoams)
		case !n.proven:
			c.probeLeader(n)
		default:
			left := n.leftover()
			if left == nil {
				return n, nil
			}
			c.waitFor(left)
		}
	}
	return nil, errStopping
}

// connect dials the target node, after a backoff if earlier attempts failed.
func (c *client) connect() {
	if c.sleep(c.backoff()) != nil {
		return
	}
	nc, err := c.dial(c.handshake)
	if err != nil {
		c.failures++
		c.noteUnreachable()
		c.tryNextNode()
		return
	}
	c.adopt(nc)
}

// adopt makes nc, which leads to the target node, the client's connection.
func (c *client) adopt(nc net.Conn) {
	n := &conn{client: c, id: int(c.pool.conns.Add(1)), node: c.target, nc: nc, ended: make(chan struct{})}
	c.mu.Lock()
	c.conn = n
	if c.blackholed {
		c.interrupt()
	}
	c.mu.Unlock()
	c.pool.running.Go(n.read)
}

// noteUnreachable records a request that had no effect, once as many attempts in a
// row have failed as there are nodes. An outage would otherwise leave no trace.
func (c *client) noteUnreachable() {
	if c.failures%c.pool.cluster.Size() != 0 || c.pool.stopping.Err() != nil {
		return
	}
	o := releasing(c.probes.take(0, 1), noToken)
	o.Client, o.Conn, o.Outcome = c.number, int(c.pool.conns.Add(1)), history.Moved
	o.Call = c.pool.now()
	o.Return = o.Call + 1
	c.pool.recorder.asked(record.Op{Op: o, Workload: c.name, Wire: int(c.version), Rejection: "unreachable"})
}

// dial opens a connection, handshake included.
func (c *client) dial(handshake func(net.Conn) error) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(c.pool.stopping, dialTimeout)
	defer cancel()
	dial := c.pool.cluster.Dial
	if c.version == rawclient.V3 {
		dial = c.pool.cluster.DialWire3
	}
	nc, err := dial(ctx, c.target)
	if err != nil {
		return nil, err
	}
	unhang := context.AfterFunc(ctx, func() { nc.SetDeadline(time.Unix(1, 0)) })
	err = handshake(nc)
	if !unhang() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		nc.Close()
		return nil, err
	}
	return nc, nil
}

// probeLeader asks for what changes nothing, on a connection on which nothing else was
// asked: a redirect then has no more than this one request to be about.
func (c *client) probeLeader(n *conn) {
	probe := releasing(c.probes.take(0, 1), noToken)
	if c.mayRelay {
		probe.Token = proto.ProbeToken // the request for a relay stands for this release
	}
	calls, ok := c.post(n, probe)
	if !ok {
		return
	}
	if _, err := c.await(calls[0]); err != nil {
		c.failures++
		return
	}
	n.proven = true
	c.failures = 0
	if c.roams {
		n.stayUntil = time.Now().Add(c.within(roamerStay))
	}
}

// leave gives up a spent connection, and targets the leader that it named or another
// node.
func (c *client) leave(n *conn) {
	n.end(errMoved)
	if n.listening {
		n.wakeReader()
	} else {
		n.nc.Close()
	}
	c.mu.Lock()
	c.conn = nil
	c.mu.Unlock()
	switch {
	case n.leader != 0:
		c.target = n.leader
	case n.cause != errKilled:
		c.tryNextNode()
	}
	if n.lost {
		c.number = int(c.pool.numbers.Add(1))
	}
}

func (c *client) tryNextNode() {
	if size := c.pool.cluster.Size(); size > 1 {
		c.target = (c.target+c.rand.IntN(size-1))%size + 1
	}
}

// backoff is how long to wait before the next attempt, with jitter so that many
// clients don't come back at once.
func (c *client) backoff() time.Duration {
	if c.failures == 0 {
		return 0
	}
	d := min(backoffMin<<min(c.failures-1, 10), backoffMax)
	return d/2 + time.Duration(c.rand.Int64N(int64(d/2)))
}
