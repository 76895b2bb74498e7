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

// What a server logs about a PROXY header that it refuses.
const (
	WarningUntrusted = "PROXY header from an address that is not in --trusted-proxies"
	WarningMalformed = "a trusted proxy sent a PROXY header that cannot be read"
)

// Listener wraps each connection of ln. It calls warn with one of the warnings above for a header that is
// refused, since an HTTP server does not say why a connection has failed. err may be nil.
func (t Trusted) Listener(ln net.Listener, warn func(warning string, from net.Addr, err error)) net.Listener {
	return &listener{ln, t, warn}
}

type listener struct {
	net.Listener
	trusted Trusted
	warn    func(warning string, from net.Addr, err error)
}

func (l *listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &watchedConn{Conn: l.trusted.Wrap(nc), raw: nc, listener: l}, nil
}

// watchedConn looks at the outcome of the first read.
type watchedConn struct {
	net.Conn
	raw      net.Conn
	listener *listener
	begun    bool
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	switch {
	case c.begun:
	case errors.Is(err, ErrMalformed):
		c.begun = true
		c.listener.warn(WarningMalformed, c.raw.RemoteAddr(), err)
	case n > 0:
		if c.begun = true; ResemblesHeader(b[:n]) && !c.listener.trusted.HasPeer(c.raw) {
			c.listener.warn(WarningUntrusted, c.raw.RemoteAddr(), nil)
		}
	}
	return n, err
}

// NetConn returns the socket, for netconn.Find.
func (c *watchedConn) NetConn() net.Conn { return c.raw }

type conn struct {
	net.Conn
	pastHeader bool
	unread     []byte // taken from Conn, and not yet returned by Read
	client     atomic.Pointer[net.TCPAddr]
}

// NetConn returns the socket, for netconn.Find.
func (c *conn) NetConn() net.Conn { return c.Conn }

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

// readHeader keeps what it has read if it fails, so a later Read can go on with the header.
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
