package proxied

import (
	"errors"
	"net"
	"slices"
	"sync/atomic"
)

// firstReadBytes has room for a usual header.
const firstReadBytes = 256

// Wrap lets a trusted proxy begin nc with a PROXY header. The first Read takes the header away, and
// RemoteAddr is the client's from then on. It suits protocols in which the client speaks first, such
// as TLS. Any other peer's connection is returned as it is.
func (t Trusted) Wrap(nc net.Conn) net.Conn {
	if !t.HasPeer(nc) {
		return nc
	}
	return &conn{Conn: nc}
}

// Listener wraps each connection of ln.
func (t Trusted) Listener(ln net.Listener) net.Listener { return listener{ln, t} }

type listener struct {
	net.Listener
	trusted Trusted
}

func (l listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.trusted.Wrap(nc), nil
}

type conn struct {
	net.Conn
	pastHeader bool
	unread     []byte // taken from Conn, and not yet returned by Read
	client     atomic.Pointer[net.TCPAddr]
}

func (c *conn) RemoteAddr() net.Addr {
	if client := c.client.Load(); client != nil {
		return client
	}
	return c.Conn.RemoteAddr()
}

func (c *conn) Read(b []byte) (int, error) {
	if !c.pastHeader {
		if err := c.readHeader(); err != nil {
			return 0, err
		}
	}
	if len(c.unread) == 0 {
		c.unread = nil
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// readHeader may be called again after a timeout.
func (c *conn) readHeader() error {
	var failed error
	for {
		client, n, err := ParseHeader(c.unread)
		switch {
		case err == nil:
			if client.IsValid() {
				c.client.Store(net.TCPAddrFromAddrPort(client))
			}
			c.unread, c.pastHeader = c.unread[n:], true
			return nil
		case !errors.Is(err, ErrIncomplete):
			return err
		case failed != nil:
			return failed
		}
		b := slices.Grow(c.unread, firstReadBytes)
		n, failed = c.Conn.Read(b[len(b):cap(b)])
		c.unread = b[:len(b)+n]
	}
}
