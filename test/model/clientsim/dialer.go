package clientsim

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"syscall"
)

// dial is the dialer of the process p.
func (p *process) dial(ctx context.Context, address string) (net.Conn, error) {
	w := p.host.w
	c := &clientConn{ready: make(chan struct{}, 1)}
	w.locked(func() {
		if !p.isKilled {
			to := slices.IndexFunc(w.members[:], func(m *member) bool { return m.address() == address })
			c.socket = w.connect(p.host.machine, machine(to), func() { signal(c.ready) })
		}
	})
	if c.socket == nil {
		return nil, syscall.ENETDOWN
	}
	select {
	case <-ctx.Done():
		c.Close()
		return nil, ctx.Err()
	case <-c.ready:
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !c.socket.established {
		return nil, c.socket.err
	}
	return c, nil
}

// clientConn is a socket as the client sees it. The client sets deadlines only on a net.TCPConn, so the methods that
// are left to the nil Conn are never called.
type clientConn struct {
	net.Conn
	socket *socket
	ready  chan struct{} // has a value if Read should look again

	hasRead, hasWritten bool // the first line in each direction is the handshake
}

func (c *clientConn) Read(b []byte) (n int, err error) {
	for {
		c.socket.w.locked(func() { n, err = c.readNow(b) })
		if n > 0 || err != nil {
			return n, err
		}
		<-c.ready
	}
}

func (c *clientConn) readNow(b []byte) (int, error) {
	switch s := c.socket; {
	case s.closed:
		return 0, net.ErrClosed
	case len(s.in) > 0:
		n := copy(b, s.in)
		got := replies{s.in[:n], !c.hasRead}
		s.note("gets %v", got)
		if got.hasHandshake || got.announceLeader() {
			s.w.judge.hearsOfLeader(s.here)
		}
		s.in, c.hasRead = s.in[n:], true
		return n, nil
	case s.eof:
		return 0, io.EOF
	default:
		return 0, s.err
	}
}

func (c *clientConn) Write(b []byte) (int, error) {
	s := c.socket
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	switch {
	case s.closed:
		return 0, net.ErrClosed
	case s.err != nil:
		return 0, s.err
	case len(b) > 0:
		if string(b) != "\n" { // its keep-alives decide nothing, and would fill a story
			s.note("sends %v", requests{bytes.Clone(b), !c.hasWritten})
		}
		c.hasWritten = true
		s.write(b)
	}
	return len(b), nil
}

func (c *clientConn) Close() error {
	c.socket.w.locked(c.socket.close)
	signal(c.ready)
	return nil
}

func (c *clientConn) CloseWrite() error {
	c.socket.w.locked(c.socket.closeWrite)
	return nil
}

func (c *clientConn) SetLinger(seconds int) error {
	c.socket.w.locked(func() { c.socket.abortive = seconds == 0 })
	return nil
}
