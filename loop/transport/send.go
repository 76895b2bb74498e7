package transport

import (
	"net"
	"sync/atomic"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
	"ticketing/node"
	"ticketing/proto/peer"
)

// outgoing is a connection that this node has dialled.
type outgoing struct {
	conn    net.Conn       // writer, or TLS on top of it
	writer  *socket.Writer // nil for a tunnel, which uses socket in its place
	socket  net.Conn
	address string      // that was dialled
	who     peer.Member // what has answered there
	silent  atomic.Bool // it was closed because the member had stopped answering

	// These belong to the driving goroutine. See congestion.go.
	replacedBBR string
	reviewAt    consensus.MonotonicTime
}

// Send carries out what a round has for the other members, with one write to each. It
// never blocks. Only the driving goroutine may call it.
func (t *Transport) Send(out *node.Output) {
	if out.Hello {
		for _, m := range t.members {
			t.addHello(m)
		}
	}
	for i := range out.Sends {
		t.addMessage(&out.Sends[i])
	}
	unsent, now := 0, t.driver.Clock()
	for _, m := range t.members {
		if m.out != nil {
			m.out.reviewCongestion(now)
			t.write(m)
			unsent += m.out.writer.Buffered()
		}
	}
	t.metrics.unsentBytes.Set(float64(unsent))
	for _, id := range out.Redials {
		if o := t.members[id-1].out; o != nil {
			o.silent.Store(true)
			_ = o.writer.Close() // maintainConnection notices, and dials again
		}
	}
	for _, found := range out.Copies {
		t.members[found.Node-1].turnAway(found)
	}
	for _, r := range out.Reads {
		select {
		case t.chunks <- r:
		default: // too many reads are queued; the member will ask again
			t.driver.Sequencer.ChunkRead(r, nil)
		}
	}
	if out.Members { // after the writes, which may be the last that a removed member gets
		t.followContacts()
	}
	t.leader.observe(out)
}

func (t *Transport) connected(m *member, r *route, o *outgoing) {
	if m.route.Load() != r {
		return // it has ended meanwhile, which closes o
	}
	m.out = o
	t.metrics.connected.Inc()
	t.driver.Sequencer.PeerConnected(m.id, node.Dialled{Address: o.address, Fallback: o.address != r.address})
	t.addHello(m)
	t.closeRevokedOf(m) // the handshake may have begun before a reload
}

// disconnected does nothing unless o is the connection in use.
func (t *Transport) disconnected(m *member, o *outgoing) {
	if o == nil || m.out != o {
		return
	}
	m.out, m.batch = nil, nil
	t.metrics.connected.Dec()
}

func (t *Transport) addHello(m *member) {
	if m.out != nil {
		h, _ := t.driver.Sequencer.Hello() // Listen has checked that there is one
		m.batch = peer.AppendHello(m.batch, &h)
	}
}

func (t *Transport) addMessage(s *consensus.Send) {
	switch m := t.members[s.To-1]; {
	case m.out == nil:
		t.metrics.notConnected.Inc()
	case m.out.writer.Buffered()+len(m.batch) > t.limits.OutboundBytes:
		t.metrics.backedUp.Inc()
	default:
		if s.Message.Type == consensus.MsgChunk {
			m.out.restoreBBR(t.driver.Clock())
		}
		m.batch = peer.AppendMessage(m.batch, &s.Message)
		t.metrics.sent.Inc()
	}
}

func (t *Transport) write(m *member) {
	if len(m.batch) == 0 {
		return
	}
	t.metrics.sentBytes.Add(len(m.batch))
	_, _ = m.out.conn.Write(m.batch) // after an error, awaitEnd returns
	m.batch = m.batch[:0]
	if cap(m.batch) > batchKeepBytes {
		m.batch = nil
	}
}
