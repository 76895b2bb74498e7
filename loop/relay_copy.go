package loop

import (
	"bytes"
	"context"
	"io"
	"net"
	"syscall"
	"time"

	"ticketing/loop/internal/socket"
)

// copy passes the bytes of a relay on in both directions, beginning with those that were unread. It calls ended when the
// tunnel is closed, and returns when the client's connection is too.
//
// It passes on half-closes, and a client's reset. But it does not reset the client, because `kubectl port-forward` exits
// when a pod resets one of its connections, and would take the client's locks with it.
func (r *relays) copy(client net.Conn, unread []byte, t *tunnel, ended func()) {
	defer socket.Close(client)
	defer context.AfterFunc(r.server.life.ctx, func() { socket.Close(client) })()

	requestsEnded, answersEnded := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(requestsEnded)
		passRequests(t.conn, unlessReset{io.MultiReader(bytes.NewReader(unread), client), client})
	}()
	go func() {
		defer close(answersEnded)
		passAnswers(client, t.in)
	}()

	linger := r.server.cfg.Limits.Linger
	select {
	case <-requestsEnded:
	case <-answersEnded:
	case <-t.term.ctx.Done():
		linger = RelayGrace
	}
	if closeWithin(linger, requestsEnded, answersEnded) {
		t.forget()
		socket.Close(t.conn)
	} else {
		t.reset()
	}
	ended()

	socket.Shut(client)
	_ = client.SetReadDeadline(time.Now().Add(RelayFarewell)) // it fails only if the socket is closed already
	<-requestsEnded
	<-answersEnded
}

// closeWithin reports whether all the channels are closed within d.
func closeWithin(d time.Duration, channels ...<-chan struct{}) bool {
	overdue := time.After(d)
	for _, c := range channels {
		select {
		case <-c:
		case <-overdue:
			return false
		}
	}
	return true
}

// passRequests returns when the client has ended its side. Once the tunnel fails, it discards what the client sends,
// because closing a socket with unread bytes resets it.
func passRequests(tunnel net.Conn, client io.Reader) {
	if pipe(neverFails{tunnel}, client) == io.EOF {
		closeWrite(tunnel)
	} else {
		socket.Reset(tunnel)
	}
}

type neverFails struct{ io.Writer }

func (w neverFails) Write(b []byte) (int, error) {
	_, _ = w.Writer.Write(b) // the other direction notices a failure too, after it has passed on the leader's last frames
	return len(b), nil
}

func passAnswers(client net.Conn, tunnel io.Reader) {
	_ = pipe(client, tunnel) // the client repeats its open requests, however the tunnel has ended
	closeWrite(client)
}

// pipe copies one direction, and returns the error that has ended it.
func pipe(to io.Writer, from io.Reader) error {
	buf := make([]byte, readBytes)
	for {
		n, readErr := from.Read(buf)
		if n > 0 {
			if _, err := to.Write(buf[:n]); err != nil {
				return err
			}
		}
		if readErr != nil {
			return readErr
		}
	}
}

// closeWrite ends the stream, with TLS by its last alert. If that fails, so does the other direction.
func closeWrite(nc net.Conn) { _ = nc.(interface{ CloseWrite() error }).CloseWrite() }

// unlessReset discards what a client has sent before it reset its connection, which the kernel would still deliver.
// The client has repeated those requests elsewhere. If this follower was frozen meanwhile, an old try of an acquire
// could reach the leader after the lock has been released, and would hold the key for nobody.
type unlessReset struct {
	io.Reader
	conn net.Conn
}

func (u unlessReset) Read(b []byte) (int, error) {
	n, err := u.Reader.Read(b)
	if n > 0 && !socket.IsConnected(u.conn) {
		return 0, syscall.ECONNRESET
	}
	return n, err
}
