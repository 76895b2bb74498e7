package transport

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/proto/peer"
)

// Stream is the socket of an Incoming. Any goroutine may call it, also after it has
// closed, and it never blocks.
type Stream interface {
	// WriteLast sends b and shuts down the sending side.
	WriteLast(b []byte)
	Close()
}

// Incoming is a connection that another member has dialled. Whoever reads it calls
// Opened, Received and Closed.
type Incoming struct {
	t      *Transport
	member *member
	who    peer.Member
	remote string
	stream Stream
	// arrival numbers the connections in the order of their dials. Their handshakes and frames keep no such order.
	arrival uint64

	// These belong to the reader.
	reader    peer.Reader
	malformed bool

	// These belong to the driving goroutine.
	hello    consensus.Hello         // the last one that was not rejected; Node is 0 before that
	logged   bool                    // the log has said that this connection is accepted
	rejected bool                    // its further frames are ignored
	closeAt  consensus.MonotonicTime // when a rejected connection is closed; 0 until CloseRejected sets it
}

// Opened registers c with its member.
func (c *Incoming) Opened(s Stream) {
	c.stream = s
	c.t.driver.Call(func() {
		m := c.member
		c.t.metrics.incoming.Inc()
		m.in = append(m.in, c)
		m.closeSurplus()
		c.t.closeRevokedOf(m) // the handshake may have begun before a reload
	})
}

// closeSurplus keeps the connection that is in use, if there is one, and the newest
// IncomingMax-1 of the others. The one in use stays however old it is, because a process on a
// copy of the member's store that keeps dialling must not push the member out.
func (m *member) closeSurplus() {
	room, inUse := IncomingMax-1, m.inUse()
	for _, c := range slices.Backward(m.in) {
		if c == inUse {
			continue
		}
		room--
		if room < 0 {
			c.stream.Close()
		}
	}
}

// inUse returns the newest connection whose messages count, or nil.
func (m *member) inUse() *Incoming {
	for _, c := range slices.Backward(m.in) {
		if c.accepted() {
			return c
		}
	}
	return nil
}

// turnAway rejects the connections of a process that runs on a copy of m's store.
func (m *member) turnAway(found consensus.Copy) {
	if !slices.Contains(m.copies, found.Process) {
		m.copies = append(m.copies, found.Process)
		m.copies = m.copies[max(0, len(m.copies)-copiesRemembered):]
	}
	for _, c := range m.in {
		if c.hello.Self.Process == found.Process {
			c.reject(found)
		}
	}
}

// Closed unregisters c.
func (c *Incoming) Closed() {
	c.t.driver.Call(func() {
		m := c.member
		m.in = slices.DeleteFunc(m.in, func(o *Incoming) bool { return o == c })
		if c.accepted() && m.inUse() == nil {
			c.t.driver.Sequencer.PeerDisconnected(m.id)
		}
		m.updateFallback()
		c.t.metrics.incoming.Dec()
	})
}

// Received takes all of b, which it copies, and reports whether that needs a round.
func (c *Incoming) Received(b []byte) (called bool) {
	c.t.metrics.receivedBytes.Add(len(b))
	for len(b) > 0 && !c.malformed {
		f, used, err := c.reader.Next(b)
		b = b[used:]
		called = called || err != nil || f.Type != 0
		switch {
		case err != nil:
			c.malformed = true
			c.t.driver.Call(func() { c.reject(err) })
		case f.Type != 0:
			c.t.driver.Call(func() {
				if err := c.handleFrame(f); err != nil {
					c.reject(err)
				}
			})
		}
	}
	return called
}

// accepted reports whether the sender counts as the member at this moment: its store
// may have been replaced, or a later process may have connected.
func (c *Incoming) accepted() bool {
	return c.hello.Node != 0 && c.t.driver.Sequencer.AcceptsFrom(&c.hello)
}

func (c *Incoming) handleFrame(f peer.Frame) error {
	switch {
	case c.rejected:
		return nil
	case f.Type == peer.TypeHello:
		return c.handleHello(f.Body)
	case f.Type == peer.TypeMessage:
		return c.handleMessage(f.Body)
	}
	return errors.New("unexpected rejection from the peer that opened the connection")
}

func (c *Incoming) handleHello(body []byte) error {
	h, err := consensus.DecodeHello(body)
	if err != nil {
		return err
	}
	if h.Node != c.member.id {
		return fmt.Errorf("node %d identified itself as node %d", c.member.id, h.Node)
	}
	if c.isOvertaken() {
		c.drop()
		return nil
	}
	if err := c.t.driver.Sequencer.HandleHello(&h, node.Program(c.who.Program)); err != nil {
		if self := c.t.cfg.Self(); errors.Is(err, consensus.ErrAnotherCluster) && len(self.Secrets) > 0 {
			c.t.handleClaim(peer.Dialler{Node: h.Node, Store: h.Store, To: self.Node}, c.remote)
		}
		return err
	}
	c.hello = h
	c.member.updateFallback()
	if !c.accepted() {
		return nil
	}
	c.member.latestArrival = c.arrival
	if !c.logged {
		c.logged = true
		c.t.driver.Log.Info("accepted connection from cluster member", slog.Any("node", h.Node), slog.String("from", c.remote), store(h.Store))
	}
	return nil
}

// isOvertaken reports whether the member has been heard on a newer connection. Under packet loss, a hello that it has left
// in this one can arrive after that. The hello then reports less than is known, just as that of a stale copy does.
//
// So the connection is closed without a verdict. A sender that still uses it dials again, and is judged then.
func (c *Incoming) isOvertaken() bool { return c.arrival < c.member.latestArrival }

func (c *Incoming) handleMessage(body []byte) error {
	if !c.accepted() {
		c.t.metrics.ignored.Inc()
		return nil
	}
	m, err := consensus.DecodeMessage(c.member.id, body)
	if err != nil {
		return err
	}
	c.t.metrics.received.Inc()
	c.t.timeAnswer(c.member, &m)
	c.t.driver.Sequencer.Message(c.member.id, &m)
	return nil
}

// drop closes c without a verdict, and ignores what it has yet to deliver.
func (c *Incoming) drop() {
	c.rejected = true
	c.stream.Close()
}

// reject logs why c ends and sends the reason. Closing at once, with bytes unread, would
// reset the connection and lose it.
func (c *Incoming) reject(why error) {
	if c.rejected {
		return
	}
	t, err := c.t, &peer.RejectedError{Why: why.Error()}
	c.rejected = true
	t.rejected = append(t.rejected, c)
	c.member.updateFallback()
	t.metrics.countRejection(err)
	host, _, _ := net.SplitHostPort(c.remote)
	t.warnings.warn(rejectedConnection, err, slog.Any("node", c.member.id), slog.String("from", host))
	frame := peer.AppendRejected(nil, err.Why)
	t.metrics.sentBytes.Add(len(frame))
	c.stream.WriteLast(frame)
}

// CloseRejected closes the connections that have had time to read their rejection, and
// returns when the next is due; 0 is never. The driving goroutine calls it in each round.
func (t *Transport) CloseRejected(now consensus.MonotonicTime) consensus.MonotonicTime {
	for _, c := range t.rejected {
		c.closeAt = cmp.Or(c.closeAt, now+consensus.MonotonicTime(t.limits.Linger))
	}
	for len(t.rejected) > 0 {
		c := t.rejected[0]
		if c.closeAt > now {
			return c.closeAt
		}
		t.rejected = slices.Delete(t.rejected, 0, 1)
		c.stream.Close()
	}
	return 0
}
