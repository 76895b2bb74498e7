package loop

import (
	"github.com/panjf2000/gnet/v2"
	"golang.org/x/sys/unix"

	"ticketing/loop/internal/socket"
)

// link is a gnet connection, with or without TLS. It belongs to its loop, and no method
// blocks. gnet does not check for a closed connection before it writes to the descriptor,
// so none may be called once closed is set.
type link struct {
	sock    gnet.Conn
	tls     *socket.TLS // nil: plaintext
	partial []byte      // decrypted, but not a whole frame yet
	client  string      // if set, the client's address in place of the socket's
	closed  bool

	// These two are zero outside send. They are for failedMidway.
	writing bool // a write to an empty buffer is under way
	sent    int  // how many of its bytes the socket took before gnet got the rest
}

// newLink takes over secure, which may be nil. The loop fills in the socket.
func newLink(secure *socket.TLS) link {
	if secure != nil {
		secure.Detach()
	}
	return link{tls: secure}
}

// read returns the bytes that the last consume left, followed by those that have arrived
// since. It may overwrite scratch. An error means that nothing will follow these bytes.
func (l *link) read(scratch *[]byte) (b []byte, err error) {
	b, _ = l.sock.Peek(-1)
	if l.tls == nil {
		return b, nil
	}
	*scratch, err = l.tls.Decrypt(append((*scratch)[:0], l.partial...), b)
	return *scratch, err
}

// consume drops the first n of the bytes b that read has returned.
func (l *link) consume(b []byte, n int) {
	if l.tls != nil {
		l.partial = append(l.partial[:0], b[n:]...)
		n = l.sock.InboundBuffered() // TLS has taken all the encrypted bytes
	}
	if n > 0 { // Discard(0) would discard everything
		_, _ = l.sock.Discard(n)
	}
}

// write sends or buffers all of b. It may close the link.
func (l *link) write(b []byte) {
	if l.tls != nil {
		b = l.tls.Encrypt(b)
	}
	l.send(b)
}

// send writes straight to the socket, which is cheaper than gnet's write, unless earlier bytes
// are still buffered. What the socket does not take goes to gnet.
func (l *link) send(b []byte) {
	l.writing = l.buffered() == 0
	if l.writing {
		l.sent, _ = socket.Send(l.sock.Fd(), b) // after an error, gnet's write fails too
	}
	if rest := b[l.sent:]; len(rest) > 0 {
		_, _ = l.sock.Write(rest) // on an error, gnet has called OnClose
	}
	l.writing, l.sent = false, 0
}

// failedMidway reports, in OnClose, whether the write that has just failed may have sent some
// bytes. If gnet sent some before the error, it has left the rest in its buffer.
func (l *link) failedMidway() bool { return l.sent > 0 || l.writing && l.buffered() > 0 }

// buffered is how many written bytes the socket has not taken yet.
func (l *link) buffered() int { return l.sock.OutboundBuffered() }

// remote is the client's address.
func (l *link) remote() string {
	if l.client != "" {
		return l.client
	}
	return l.sock.RemoteAddr().String()
}

// close calls OnClose before it returns.
func (l *link) close() { _ = l.sock.EventLoop().Close(l.sock) }

// shut ends our side of the stream after what was written. It may close the link.
func (l *link) shut() {
	if l.tls != nil {
		l.send(l.tls.End())
	}
	if !l.closed && l.buffered() == 0 {
		_ = unix.Shutdown(l.sock.Fd(), unix.SHUT_WR) // if it is reset, OnClose follows
	}
}
