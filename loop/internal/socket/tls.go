package socket

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"slices"
	"time"
)

const (
	// decryptBytes is the least room that is offered for a record's plaintext.
	decryptBytes = 4 << 10

	// unsentBytesMax bounds TLS's own responses, to key updates, that wait for the next write.
	unsentBytesMax = 64 << 10

	// recordsKeepBytes is the largest buffer that a connection keeps for reuse.
	recordsKeepBytes = 64 << 10
)

var errKeyUpdates = errors.New("too many TLS key updates")

// TLS is the accepting side of a TLS connection. It starts as an ordinary tls.Conn, since
// a handshake can't be suspended. After Detach it only converts bytes, so that an event
// loop can do the I/O; one goroutine at a time may then use it.
type TLS struct {
	*tls.Conn
	below recordStream
}

// NewTLS is like tls.Server.
func NewTLS(nc net.Conn, cfg *tls.Config) *TLS {
	t := &TLS{below: recordStream{Conn: nc}}
	t.Conn = tls.Server(&t.below, cfg)
	return t
}

// Detach ends the use of the socket. Some of its bytes may have been read ahead, so
// Decrypt must be called once without waiting for more.
func (t *TLS) Detach() { t.below.Conn = nil }

// Attach undoes Detach. All records that Encrypt has returned must have been sent on nc.
func (t *TLS) Attach(nc net.Conn) { t.below.Conn = nc }

// Decrypt takes all of records, and appends the plaintext of the complete ones to dst.
// After an error, which is io.EOF if the other side has ended the stream, dst is still valid.
func (t *TLS) Decrypt(dst, records []byte) ([]byte, error) {
	t.below.in = records
	defer func() { t.below.in = nil }()
	for len(t.below.out) <= unsentBytesMax {
		dst = slices.Grow(dst, decryptBytes)
		n, err := t.Read(dst[len(dst):cap(dst)])
		dst = dst[:len(dst)+n]
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return dst, nil
		}
		if err != nil {
			return dst, err
		}
	}
	return dst, errKeyUpdates
}

// Encrypt returns the records to send for b. They are valid until the next call of a method.
func (t *TLS) Encrypt(b []byte) []byte {
	_, _ = t.Write(b) // fails only after Decrypt has, or after End
	return t.below.take()
}

// End returns the records that end the stream.
func (t *TLS) End() []byte {
	_ = t.CloseWrite()
	return t.below.take()
}

// recordStream lies below crypto/tls: first a socket, then two buffers.
type recordStream struct {
	net.Conn // nil once detached
	in, out  []byte
}

// NetConn returns the socket, as tls.Conn does.
func (s *recordStream) NetConn() net.Conn { return s.Conn }

// Read reports an empty buffer as a timeout, after which crypto/tls can read on.
func (s *recordStream) Read(b []byte) (int, error) {
	if s.Conn != nil {
		return s.Conn.Read(b)
	}
	if len(s.in) == 0 {
		return 0, os.ErrDeadlineExceeded
	}
	n := copy(b, s.in)
	s.in = s.in[n:]
	return n, nil
}

func (s *recordStream) Write(b []byte) (int, error) {
	if s.Conn != nil {
		return s.Conn.Write(b)
	}
	s.out = append(s.out, b...)
	return len(b), nil
}

// SetWriteDeadline is called around the closing alert.
func (s *recordStream) SetWriteDeadline(t time.Time) error {
	if s.Conn == nil {
		return nil
	}
	return s.Conn.SetWriteDeadline(t)
}

func (s *recordStream) take() []byte {
	records := s.out
	s.out = s.out[:0]
	if cap(s.out) > recordsKeepBytes {
		s.out = nil
	}
	return records
}
