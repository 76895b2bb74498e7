package admin

import (
	"errors"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/internal/netconn"
)

// Descriptors lends the file descriptors that lock clients are not using.
type Descriptors interface {
	BorrowDescriptor() bool
	ReturnDescriptor()
}

// BoundedListener closes an old connection if there are too many, so that
// unauthenticated clients can neither use up the store's file descriptors nor keep others
// out. Each connection beyond the reserved number needs a descriptor from spare, which may be nil.
func BoundedListener(ln net.Listener, reserved int, spare Descriptors) net.Listener {
	return &boundedListener{Listener: ln, reserved: reserved, spare: spare}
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
		i := l.victim()
		_ = l.conns[i].Conn.Close() // http.Server notices
		l.conns = slices.Delete(l.conns, i, i+1)
	}
	l.conns = append(l.conns, c)
}

// victim returns the index of the connection to evict. That is the oldest. But once a quarter of them
// have had no answer, it is the oldest of those, or a storm of handshakes would evict every caller
// that is being served. The caller holds mu.
func (l *boundedListener) victim() int {
	oldest, unanswered := 0, 0
	for i, c := range slices.Backward(l.conns) {
		if !c.answered.Load() {
			oldest, unanswered = i, unanswered+1
		}
	}
	if 4*unanswered < len(l.conns) {
		return 0
	}
	return oldest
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
	answered atomic.Bool // the server has written to it

	hasWriteDeadline atomic.Bool
	slots            atomic.Pointer[listSlots] // set while it holds one of them
}

// SetWriteDeadline replaces the rule of Write, until it is called with the zero time.
func (c *boundedConn) SetWriteDeadline(t time.Time) error {
	c.hasWriteDeadline.Store(!t.IsZero())
	return c.Conn.SetWriteDeadline(t)
}

// Write fails once the caller has stopped reading, however long it takes otherwise. It polls, because the
// kernel wakes a writer only when a large part of its buffer is free, which takes a slow reader minutes.
// That must happen below TLS, which cannot resume a write.
func (c *boundedConn) Write(b []byte) (written int, err error) {
	c.answered.Store(true)
	if c.hasWriteDeadline.Load() {
		return c.Conn.Write(b)
	}
	for stalled := time.Duration(0); ; {
		_ = c.Conn.SetWriteDeadline(time.Now().Add(stallPoll)) // if this fails, so does the write
		n, err := c.Conn.Write(b[written:])
		if written += n; !errors.Is(err, os.ErrDeadlineExceeded) {
			return written, err
		}
		if stalled += stallPoll; n > 0 {
			stalled = 0
		}
		if slots := c.slots.Load(); stalled >= stallTimeout || stalled >= crowdedStallTimeout && slots != nil && slots.areWanted() {
			c.resetOnClose()   // or the kernel would keep what is unsent
			_ = c.Conn.Close() // or TLS would wait to say goodbye
			return written, err
		}
	}
}

func (c *boundedConn) resetOnClose() {
	if tcp, ok := netconn.Find[*net.TCPConn](c.Conn); ok {
		_ = tcp.SetLinger(0)
	}
}

// Close makes room for another connection.
func (c *boundedConn) Close() error {
	c.listener.remove(c)
	return c.Conn.Close()
}

func (c *boundedConn) exempt() (end func()) {
	c.listener.remove(c)
	return func() { c.listener.readmit(c) }
}

// NetConn returns the connection below, for netconn.Find.
func (c *boundedConn) NetConn() net.Conn { return c.Conn }

// connKey finds the net.Conn in a request's context.
type connKey struct{}

// LongLived exempts the connection of r from its listener's limit, so that it neither evicts
// others nor is evicted. The handler must bound the number of such requests, and call end
// after it has flushed the response: that closes the connection if the listener is full.
func LongLived(r *http.Request) (end func()) {
	if c, ok := boundedConnOf(r); ok {
		return c.exempt()
	}
	return func() {}
}

func boundedConnOf(r *http.Request) (*boundedConn, bool) {
	nc, _ := r.Context().Value(connKey{}).(net.Conn)
	return netconn.Find[*boundedConn](nc)
}
