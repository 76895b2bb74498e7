package loop

import (
	"context"
	"net"

	"github.com/panjf2000/gnet/v2"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
	"ticketing/loop/transport"
)

// memberConn is a connection that another member has dialled. It is a transport.Stream.
type memberConn struct {
	link     link
	incoming *transport.Incoming
}

// enrolMember hands a member's connection to the first event loop. The loop that reads an
// acknowledgement also runs the round for it, so it can answer its own clients without waking
// another thread.
func (s *Server) enrolMember(nc net.Conn, secure *socket.TLS, c *transport.Incoming) error {
	return s.loops[0].enrol(nc, &memberConn{link: newLink(secure), incoming: c})
}

// Links returns by NodeID-1 what is known about the way to each member. It is nil on a standalone
// server. Call it only inside Do.
func (s *Server) Links() []transport.Link {
	if s.transport == nil {
		return nil
	}
	return s.transport.Links()
}

// SilentMembers returns the peer addresses of the members that this one reaches, but that do not
// connect to it. It is nil on a standalone server. Call it only inside Do.
func (s *Server) SilentMembers() []string {
	if s.transport == nil {
		return nil
	}
	return s.transport.Silent()
}

// AskClientHosts asks another member whose lock clients have lately reached it. Any goroutine.
func (s *Server) AskClientHosts(ctx context.Context, member consensus.NodeID) (transport.ClientHosts, error) {
	return s.transport.AskClientHosts(ctx, member)
}

func (m *memberConn) WriteLast(b []byte) {
	_ = m.link.sock.AsyncWrite(nil, func(_ gnet.Conn, err error) error {
		if err == nil {
			m.link.write(b)
		}
		if !m.link.closed {
			m.link.shut()
		}
		return nil
	})
}

func (m *memberConn) Close() { _ = m.link.sock.Close() }
