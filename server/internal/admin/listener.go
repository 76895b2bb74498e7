package admin

import (
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
)

// Descriptors lends the file descriptors that lock clients are not using.
type Descriptors interface {
	BorrowDescriptor() bool
	ReturnDescriptor()
}

// BoundedListener closes the oldest connection if there are too many, so that
// unauthenticated clients can neither use up the store's file descriptors nor keep others
// out. Each connection beyond the reserved number needs a descriptor from spare, which may be nil.
func BoundedListener(ln net.Listener, reserved int, spare Descriptors) net.Listener {
	return &boundedListener{Listener: ln, reserved: reserved, spare: spare}
}

// TLSListener is a BoundedListener for the routes of Handler over TLS. It greets no silent
// connection, as a WrongPortListener does, because a lock client with TLS speaks first.
func TLSListener(ln net.Listener, spare Descriptors, cfg *tls.Config) net.Listener {
	return tls.NewListener(BoundedListener(ln, connsReserved, spare), cfg)
}

type boundedListener struct {
	net.Listener
	reserved int
	spare    Descriptors

	mu    sync.Mutex
	conns []*boundedConn // oldest first
}

func (l *boundedListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &boundedConn{Conn: nc, listener: l}
	l.add(c)
	return c, nil
}

func (l *boundedListener) add(c *boundedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.claimRoom() {
		_ = l.conns[0].Conn.Close() // http.Server notices
		l.conns = l.conns[1:]
	}
	l.conns = append(l.conns, c)
}

// readmit closes c if there is no room. Thousands of exemptions can end at once, and would
// evict all other connections.
func (l *boundedListener) readmit(c *boundedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.claimRoom() {
		l.conns = append(l.conns, c)
	} else {
		_ = c.Conn.Close()
	}
}

// claimRoom reports whether one more connection fits. The caller holds mu.
func (l *boundedListener) claimRoom() bool {
	return len(l.conns) < l.reserved || len(l.conns) < connsMax && l.spare != nil && l.spare.BorrowDescriptor()
}

func (l *boundedListener) remove(c *boundedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.conns, c); i >= 0 {
		if l.conns = slices.Delete(l.conns, i, i+1); len(l.conns) >= l.reserved {
			l.spare.ReturnDescriptor()
		}
	}
}

type boundedConn struct {
	net.Conn
	listener *boundedListener
	browser  atomic.Bool // set by wrongPortConn
}

// Close makes room for another connection.
func (c *boundedConn) Close() error {
	c.listener.remove(c)
	return c.Conn.Close()
}

// exempt is promoted to the connections that wrap c.
func (c *boundedConn) exempt() (end func()) {
	c.listener.remove(c)
	return func() { c.listener.readmit(c) }
}

// connKey finds the net.Conn in a request's context.
type connKey struct{}

// LongLived exempts the connection of r from its listener's limit, so that it neither evicts
// others nor is evicted. The handler must bound the number of such requests, and call end
// after it has flushed the response: that closes the connection if the listener is full.
func LongLived(r *http.Request) (end func()) {
	conn := r.Context().Value(connKey{})
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if c, ok := conn.(interface{ exempt() func() }); ok {
		return c.exempt()
	}
	return func() {}
}
