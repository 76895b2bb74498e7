package handshakes

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"net"
	"sync/atomic"
	"syscall"

	"ticketing/internal/netconn"
	"ticketing/internal/proxied"
)

// retryRequestRandom marks a HelloRetryRequest, which asks the client for a second hello before anything
// costly has been computed (RFC 8446, section 4.1.3). It follows the headers of the record and the
// message, and the version.
var retryRequestRandom = sha256.Sum256([]byte("HelloRetryRequest"))

const (
	randomOffset    = 5 + 4 + 2
	handshakeRecord = 22 // the first byte of a record with a hello
)

// Config returns the configuration for the server's side of a Conn. Its handshakes use what current returns.
func Config(current func() *tls.Config) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c, ok := netconn.Find[*Conn](hello.Conn)
		if !ok {
			panic("BUG: a TLS handshake has no connection from Queue.Wrap")
		}
		c.ctx = hello.Context()
		if err := c.acquire(); err != nil {
			return nil, err
		}
		c.queue.answered.Inc()
		return current(), nil
	}}
}

// Conn lies below the server's side of a TLS connection. It holds a slot from the client's hello until
// the server's answer, and never while it waits for the client, so silent clients block nobody.
type Conn struct {
	net.Conn
	queue   *Queue
	lane    lane
	proxies proxied.Trusted // whose own connections take the lane proxyChecks instead
	holding atomic.Bool     // Close may come from any goroutine

	// Only the goroutine of the handshake writes these.
	ctx       context.Context
	retrying  bool // the server's last hello was a HelloRetryRequest
	hasWaited bool
}

// Wrap makes the handshake of a lock client wait in q. nc must be a socket, or offer one to netconn.Find.
func (q *Queue) Wrap(nc net.Conn) *Conn { return &Conn{Conn: nc, queue: q, lane: lockClients} }

// Listener serves TLS for HTTP on ln with what current returns, and makes the handshakes wait in q.
func (q *Queue) Listener(ln net.Listener, proxies proxied.Trusted, current func() *tls.Config) net.Listener {
	return tls.NewListener(listener{ln, q, proxies}, Config(current))
}

type listener struct {
	net.Listener
	queue   *Queue
	proxies proxied.Trusted
}

func (l listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: nc, queue: l.queue, lane: httpCallers, proxies: l.proxies}, nil
}

// NetConn returns the connection that c wraps.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// WasCrowded reports whether the handshake has found no free slot, or has met a storm, which would
// explain why its client gave up. Call it once the handshake has ended.
func (c *Conn) WasCrowded() bool { return c.hasWaited || c.queue.inStorm() }

func (c *Conn) acquire() error {
	l := c.lane
	if c.proxies.HasPeer(c.Conn) { // after a PROXY header, the peer is the client that it names
		l = proxyChecks
	}
	waited, err := c.queue.acquire(c.ctx, l, c.hasLeft)
	c.hasWaited = c.hasWaited || waited
	c.holding.Store(err == nil)
	return err
}

func (c *Conn) release() {
	if c.holding.Load() && c.holding.Swap(false) {
		c.queue.release()
	}
}

// hasLeft reports whether either side has closed the connection.
func (c *Conn) hasLeft() bool {
	socket, ok := netconn.Find[syscall.Conn](c.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return true
	}
	ended := false
	err = raw.Control(func(fd uintptr) { ended = streamHasEnded(int(fd)) })
	return ended || err != nil
}

// Read waits for a slot again if it has got a part of a second hello.
func (c *Conn) Read(b []byte) (int, error) {
	c.release()
	n, err := c.Conn.Read(b)
	if c.retrying && err == nil {
		if err := c.acquire(); err != nil {
			return 0, err
		}
	}
	return n, err
}

// Write gives the slot up first, because the answer has been computed, and the client may not be reading.
func (c *Conn) Write(b []byte) (int, error) {
	if len(b) > randomOffset && b[0] == handshakeRecord {
		c.retrying = bytes.HasPrefix(b[randomOffset:], retryRequestRandom[:])
	}
	c.release()
	return c.Conn.Write(b)
}

// Close gives up the slot of a handshake that has failed without an alert.
func (c *Conn) Close() error {
	c.release()
	return c.Conn.Close()
}
