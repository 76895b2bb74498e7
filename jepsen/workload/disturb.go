package workload

import (
	"fmt"
	"time"
)

// kill resets the connection, and reports whether there was one.
func (c *client) kill() bool {
	if hangUp := c.hangUp.Load(); hangUp != nil {
		(*hangUp)()
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.conn
	if n == nil {
		return false
	}
	resettable, ok := n.nc.(interface{ SetLinger(int) error })
	if !ok {
		panic(fmt.Sprintf("BUG: a %T can't be reset", n.nc))
	}
	n.end(errKilled) // before the reader sees the end, and takes it for another
	resettable.SetLinger(0)
	return n.nc.Close() == nil
}

func (c *client) heldUp() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.blackholed || c.stuck || c.conn == nil {
		return c.stuck
	}
	c.conn.mu.Lock()
	defer c.conn.mu.Unlock()
	return len(c.conn.open) > 0
}

func (c *client) blackhole(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case on && !c.blackholed:
		c.blackholed = true
		c.reachable = make(chan struct{})
		c.interrupt()
	case !on && c.blackholed:
		c.blackholed, c.stuck = false, false
		if c.conn != nil {
			c.conn.nc.SetReadDeadline(time.Time{})
		}
		close(c.reachable)
	}
}

// interrupt makes the reader notice a black hole. The caller holds mu.
func (c *client) interrupt() {
	if c.conn != nil {
		c.conn.nc.SetReadDeadline(time.Unix(1, 0))
	}
}

// awaitReachable waits until the client may read and send, or until quit.
func (c *client) awaitReachable(quit <-chan struct{}) bool {
	c.mu.Lock()
	reachable := c.reachable
	c.mu.Unlock()
	select {
	case <-reachable:
		return true
	case <-quit:
		return false
	}
}
