package client

import (
	"context"
	"slices"
)

// This file decides what becomes of a connection whose answer is late. Its server may be gone,
// and then every call should move at once. Or the server may only have stalled, and then closing
// the connection would cost the acquires that wait there their positions in the queues.

// answerIsLate ends the connection if cl, which has had its answerTime, is all that anybody
// waits for. Otherwise new requests go elsewhere, and compare finds out about this one.
func (c *conn) answerIsLate(cl *call) {
	c.mu.Lock()
	if cl.removed { // its answer has just come, so wanted no longer counts it
		c.mu.Unlock()
		return
	}
	others := c.wanted
	if !cl.abandoned {
		others--
	}
	first := !c.comparing
	if others > 0 {
		c.comparing = true
		c.retire(errSilent)
	}
	c.mu.Unlock()
	switch keys := cl.request.keys; {
	case others <= 0:
		c.end(errSilent)
	case first:
		c.pool.client.workers.Go(func() { c.compare(keys) })
	}
}

// compare sends a probe here and another through the pool, and ends the connection if only the
// second is answered. While the servers stall, neither is.
func (c *conn) compare(keys []string) {
	client := c.pool.client
	here := c.send(probe(keys))
	c.abandon(here)
	for !here.done.Load() {
		_, err := c.pool.do(client.online, new(probe(keys)))
		if err == nil || final(err) || client.closing.Load() {
			if !client.await(client.online, here, client.now()+answerTimeAfterStall, false) {
				c.end(errSilent)
			}
			break
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.comparing = false
}

// giveUpRenewal abandons cl, a renewal that cannot wait any longer, and sends new requests to
// another server. This one has the rest of its answerTime.
func (c *conn) giveUpRenewal(cl *call) {
	c.mu.Lock()
	c.retire(errSilent)
	c.closeWriteIfIdle()
	first := !c.renewalLate
	c.renewalLate = true
	c.mu.Unlock()
	c.abandon(cl)
	if first { // thousands of renewals can be late together
		c.pool.client.workers.Go(func() {
			c.awaitOrDoubt(c.pool.client.online, cl)
			c.mu.Lock()
			defer c.mu.Unlock()
			c.renewalLate = false
		})
	}
}

// awaitOrDoubt reports whether the server decides cl in its answerTime and before ctx is done.
func (c *conn) awaitOrDoubt(ctx context.Context, cl *call) bool {
	if c.pool.client.await(ctx, cl, cl.sentAt+answerTime, false) {
		return cl.err == nil
	}
	c.answerIsLate(cl)
	return false
}

// challenge ends the connection unless its server answers a probe within answerTimeMin, or is
// itself the announced leader. A connection that has carried no request has none to lose, and a
// probe would only get it closed.
func (c *conn) challenge(leader string) {
	c.mu.Lock()
	keys := c.lastKeys
	c.mu.Unlock()
	if keys == nil {
		return
	}
	client, cl := c.pool.client, c.send(probe(keys))
	client.workers.Go(func() {
		// A member that has restarted announces the leader that we have, under that leader's own name.
		// But a name that stands for several machines does not say which of them leads.
		named := c.pool.memberEndpoints(client.online, leader, answerTimeMin)
		if slices.Contains(named, c.endpoint) && !hasAnotherMachine(named, c.endpoint) {
			c.abandon(cl)
		} else if !client.await(client.online, cl, cl.sentAt+answerTimeMin, false) {
			c.end(errSilent)
		}
	})
}
