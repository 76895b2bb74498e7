package peer

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"ticketing/consensus"
)

// patience bounds a handshake that should finish at once.
const patience = time.Minute

// member is node n of a cluster of three with one secret.
func member(n consensus.NodeID) Identity {
	return Identity{Cluster: "blue", Node: n, Store: consensus.StoreID{byte(n)}, Config: [32]byte{7}, Secrets: secrets("one")}
}

func secrets(list ...string) (out [][]byte) {
	for _, s := range list {
		out = append(out, []byte(s))
	}
	return out
}

// with returns id after a change.
func (id Identity) with(change func(*Identity)) Identity {
	change(&id)
	return id
}

// outcome holds the results of both sides.
type outcome struct {
	dialled, accepted       Member
	diallerErr, acceptorErr error
}

// pipe is the two ends of a connection, which a test may tamper with.
type pipe struct{ dialler, acceptor net.Conn }

func newPipe() pipe {
	d, a := net.Pipe()
	w := pipe{d, a}
	w.setTimeout(patience)
	return w
}

func (w pipe) setTimeout(d time.Duration) {
	_ = w.dialler.SetDeadline(time.Now().Add(d))
	_ = w.acceptor.SetDeadline(time.Now().Add(d))
}

// handshake runs both sides. Each disconnects on an error.
func (w pipe) handshake(dialler Identity, to consensus.NodeID, acceptor Identity) (o outcome) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		o.accepted, o.acceptorErr = ServerHandshake(w.acceptor, acceptor)
		if o.acceptorErr != nil {
			_ = w.acceptor.Close()
		}
	}()
	o.dialled, o.diallerErr = ClientHandshake(w.dialler, dialler, to)
	if o.diallerErr != nil {
		_ = w.dialler.Close()
	}
	<-done
	_, _ = w.dialler.Close(), w.acceptor.Close()
	return o
}

// wantError checks that err contains want, or is nil if want is empty.
func wantError(t *testing.T, side string, err error, want string) {
	t.Helper()
	if want == "" {
		if err != nil {
			t.Errorf("the %s returned %v", side, err)
		}
		return
	}
	if err == nil || !bytes.Contains([]byte(err.Error()), []byte(want)) {
		t.Errorf("the %s returned %v, want %q", side, err, want)
	}
}

func isRejection(err error) bool {
	var r *RejectedError
	return errors.As(err, &r)
}

// scriptedConn yields the bytes of in, then EOF, and records what is written.
type scriptedConn struct {
	net.Conn
	in      *bytes.Reader
	written bytes.Buffer
}

func newScriptedConn(in []byte) *scriptedConn { return &scriptedConn{in: bytes.NewReader(in)} }

func (s *scriptedConn) Read(b []byte) (int, error)  { return s.in.Read(b) }
func (s *scriptedConn) Write(b []byte) (int, error) { return s.written.Write(b) }

// tampered applies do to one byte of what is written.
type tampered struct {
	net.Conn
	left    int // bytes before that one
	do      func(c *tampered, b []byte) (int, error)
	reached bool
}

func (c *tampered) Write(b []byte) (int, error) {
	if c.reached || c.left >= len(b) {
		c.left -= len(b)
		return c.Conn.Write(b)
	}
	c.reached = true
	return c.do(c, b)
}

// flip changes one bit.
func flip(c *tampered, b []byte) (int, error) {
	b = bytes.Clone(b)
	b[c.left] ^= 1
	return c.Conn.Write(b)
}

// hangUp ends the connection in front of the byte.
func hangUp(c *tampered, b []byte) (int, error) {
	_, _ = c.Conn.Write(b[:c.left])
	_ = c.Conn.Close()
	return 0, io.ErrClosedPipe
}

// recorded keeps what is written.
type recorded struct {
	net.Conn
	sent bytes.Buffer
}

func (c *recorded) Write(b []byte) (int, error) {
	c.sent.Write(b)
	return c.Conn.Write(b)
}
