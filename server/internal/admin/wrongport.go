package admin

import (
	"bytes"
	"errors"
	"net"
	"os"
	"slices"
	"time"
)

// WrongPortListener helps lock clients that connect to the HTTP port, where they would
// wait forever for the server to speak first. A connection that stays silent gets
// greeting, and is reported unless it is likely to be a browser's spare connection.
// It is a BoundedListener too.
func WrongPortListener(ln net.Listener, spare Descriptors, greeting []byte, report func(from net.Addr)) net.Listener {
	return &wrongPortListener{boundedListener{Listener: ln, reserved: connsReserved, spare: spare}, greeting, report}
}

type wrongPortListener struct {
	boundedListener
	greeting []byte
	report   func(from net.Addr)
}

func (l *wrongPortListener) Accept() (net.Conn, error) {
	nc, err := l.boundedListener.Accept()
	if err != nil {
		return nil, err
	}
	return &wrongPortConn{boundedConn: nc.(*boundedConn), listener: l}, nil
}

// reportSilent looks for a browser twice, because browsers open spare connections both
// while they show a page and while its address is still being typed.
func (l *wrongPortListener) reportSilent(from net.Addr) {
	if l.hasBrowser(from) {
		return
	}
	time.AfterFunc(browserGrace, func() {
		if !l.hasBrowser(from) {
			l.report(from)
		}
	})
}

// hasBrowser reports whether a browser is connected from the same host.
func (l *wrongPortListener) hasBrowser(from net.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.conns, func(c *boundedConn) bool {
		return c.browser.Load() && hostname(c.RemoteAddr().String()) == hostname(from.String())
	})
}

// wrongPortConn has a short deadline for its first read. Until that returns,
// http.Server uses it from one goroutine only.
type wrongPortConn struct {
	*boundedConn
	listener *wrongPortListener
	started  bool      // the first read has returned
	deadline time.Time // http.Server's read deadline
}

// NetConn returns the connection below, for netconn.Find.
func (c *wrongPortConn) NetConn() net.Conn { return c.boundedConn }

// Read sends the greeting if the first read times out.
func (c *wrongPortConn) Read(b []byte) (int, error) {
	if c.started {
		return c.Conn.Read(b)
	}
	n, err := c.readWithin(b, silenceTimeout)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		n, err = c.readWithin(b, silenceRecheck)
	}
	c.started = true
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.greet()
		return 0, err
	}
	c.browser.Store(bytes.Contains(b[:n], []byte(": Mozilla/"))) // every browser's User-Agent
	_ = c.Conn.SetReadDeadline(c.deadline)
	return n, err
}

func (c *wrongPortConn) readWithin(b []byte, d time.Duration) (int, error) {
	_ = c.Conn.SetReadDeadline(time.Now().Add(d))
	return c.Conn.Read(b)
}

func (c *wrongPortConn) greet() {
	_ = c.SetWriteDeadline(time.Now().Add(silenceTimeout))
	_, _ = c.Write(c.listener.greeting) // the client may have disconnected
	// After a plain close, a browser would take the greeting for the response to its
	// next request. After a reset it reconnects.
	c.resetOnClose()
	c.listener.reportSilent(c.RemoteAddr())
}

// SetReadDeadline takes effect after the first read.
func (c *wrongPortConn) SetReadDeadline(t time.Time) error {
	c.deadline = t
	if !c.started {
		return nil
	}
	return c.Conn.SetReadDeadline(t)
}
