package loop

import (
	"log/slog"

	"ticketing/node/edge"
)

// backlog lists the connections whose sockets are full.
//
// A grant may be taken back only if no byte of it can reach the client, and gnet writes from
// its buffer even after OnClose. So while a link has bytes in that buffer, further answers
// stay with the edge. gnet does not say when the buffer is empty again, so the frontend polls
// these connections, of which there are few.
type backlog struct {
	list []*conn
	turn int // the index of the connection that next returns
}

func (b *backlog) add(c *conn) {
	if c.backlogIndex != nowhere {
		return
	}
	c.backlogIndex = len(b.list)
	b.list = append(b.list, c)
}

func (b *backlog) remove(c *conn) {
	if c.backlogIndex == nowhere {
		return
	}
	last := len(b.list) - 1
	b.list[c.backlogIndex] = b.list[last]
	b.list[c.backlogIndex].backlogIndex = c.backlogIndex
	b.list[last] = nil
	b.list = b.list[:last]
	c.backlogIndex = nowhere
}

// next returns the connections in turn.
func (b *backlog) next() *conn {
	if b.turn >= len(b.list) {
		b.turn = 0
	}
	b.turn++
	return b.list[b.turn-1]
}

// respond writes the new answers of c, or leaves them with the edge if the socket is full. It
// ends the connection if the edge asks for that, or if too many answers are unread.
func (f *frontend) respond(c *conn) {
	state := c.edge.State()
	switch {
	case state == edge.Overloaded:
		f.drop(c, "too many requests in flight")
	case c.link.buffered() == 0:
		f.sendOutput(c)
	case c.queuedBytes+c.link.buffered() > f.limits.OutboundBytes:
		f.drop(c, "client is not reading responses")
	default:
		c.queuedBytes = len(c.edge.Output())
		f.backlog.add(c)
	}
	if state == edge.Finished && c.phase != phaseClosed {
		f.finish(c, c.protocol.malformed)
	}
}

// sendOutput writes all answers of c at once. Its link must have nothing buffered.
func (f *frontend) sendOutput(c *conn) {
	if !f.write(c, c.edge.Output()) {
		return
	}
	c.edge.Sent()
	c.queuedBytes = 0
	if c.isBusy() && c.link.buffered() == 0 && c.edge.Idle() {
		f.markIdle(c, f.now)
	}
	switch {
	case c.link.buffered() > 0:
		f.backlog.add(c)
	case c.edge.State() == edge.Dismissed:
		f.finish(c, nil)
	default:
		f.backlog.remove(c)
	}
}

// write sends b, and reports whether the connection is still open: a failed write closes it.
func (f *frontend) write(c *conn, b []byte) bool {
	if len(b) > 0 {
		c.lastSent = f.now
		f.sentBytes += len(b)
		c.link.write(b)
	}
	return c.phase != phaseClosed
}

// retryBacklog writes the waiting answers of those connections whose sockets have room again.
func (f *frontend) retryBacklog() {
	for range min(len(f.backlog.list), retriesPerTurn) {
		if c := f.backlog.next(); c.link.buffered() == 0 {
			f.sendOutput(c)
		}
	}
}

// drop closes a connection that has exceeded a limit.
func (f *frontend) drop(c *conn, why string) {
	f.metrics.drops.Inc()
	f.log.Warn("closing client connection: "+why, slog.String("client", c.link.remote()),
		slog.Int("unsent_bytes", len(c.edge.Output())), slog.Int("buffered_bytes", c.link.buffered()))
	c.link.close()
}
