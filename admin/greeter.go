package admin

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// Greeter wraps the listener of the HTTP side for those who have come to the wrong
// port: a lock client waits for the server to speak first, and for ever if need be.
// Whoever has said nothing for silenceTimeout is sent words, and told about. It
// also bounds how many are connected, before anybody has shown a token.
func Greeter(ln net.Listener, words []byte, told func(from net.Addr)) net.Listener {
	return &greeter{Listener: ln, words: words, told: told}
}

type greeter struct {
	net.Listener
	words []byte
	told  func(from net.Addr)

	mu       sync.Mutex
	visitors []*visitor // oldest first
}

// Accept returns the next connection. If there are too many the oldest ends:
// strangers can neither use up the descriptors, without which the store fails, nor
// keep others out.
func (g *greeter) Accept() (net.Conn, error) {
	nc, err := g.Listener.Accept()
	if err != nil {
		return nil, err
	}
	v := &visitor{Conn: nc, greeter: g}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.visitors) >= connsMax {
		_ = g.visitors[0].Conn.Close() // http.Server sees that
		g.visitors = g.visitors[1:]
	}
	g.visitors = append(g.visitors, v)
	return v, nil
}

// visitor is a connection whose first read is short of patience. http.Server reads
// and sets deadlines on one goroutine at a time until it has read something.
type visitor struct {
	net.Conn
	greeter  *greeter
	heard    bool
	deadline time.Time // for reads, as http.Server wants it
}

// Read reads, or says what there is to say to somebody who says nothing.
func (v *visitor) Read(b []byte) (int, error) {
	if v.heard {
		return v.Conn.Read(b)
	}
	_ = v.Conn.SetReadDeadline(time.Now().Add(silenceTimeout))
	n, err := v.Conn.Read(b)
	v.heard = true
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) {
		_ = v.SetWriteDeadline(time.Now().Add(silenceTimeout))
		_, _ = v.Write(v.greeter.words) // it may have gone
		// This may be a browser's spare connection. After a plain close it would take
		// the words for the response to its next request; after a reset it reconnects.
		if tcp, ok := v.Conn.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0)
		}
		v.greeter.told(v.RemoteAddr())
		return 0, err
	}
	_ = v.Conn.SetReadDeadline(v.deadline)
	return n, err
}

// Close makes room for another.
func (v *visitor) Close() error {
	v.greeter.mu.Lock()
	defer v.greeter.mu.Unlock()
	v.greeter.visitors = slices.DeleteFunc(v.greeter.visitors, func(other *visitor) bool { return other == v })
	return v.Conn.Close()
}

// SetReadDeadline holds from the second read on.
func (v *visitor) SetReadDeadline(t time.Time) error {
	v.deadline = t
	if !v.heard {
		return nil
	}
	return v.Conn.SetReadDeadline(t)
}
