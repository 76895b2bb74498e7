package loop

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"ticketing/loop/internal/socket"
)

// copy passes the bytes of a relay on in both directions, beginning with those that were unread, and then closes both
// connections. It passes on half-closes and resets too, because clients and the leader tell them apart.
func (r *relays) copy(client net.Conn, unread []byte, t *tunnel) {
	reset := func() {
		socket.Reset(client)
		t.reset()
	}
	defer context.AfterFunc(r.server.life.ctx, reset)()

	oneEnded := make(chan struct{}, 2)
	var pipes sync.WaitGroup
	pipes.Go(func() {
		pipe(t.conn, unlessReset{io.MultiReader(bytes.NewReader(unread), client), client})
		oneEnded <- struct{}{}
	})
	pipes.Go(func() {
		pipe(client, t.in)
		oneEnded <- struct{}{}
	})

	linger := r.server.cfg.Limits.Linger
	select {
	case <-oneEnded:
	case <-t.term.ctx.Done():
		linger = RelayGrace
	}
	overdue := time.AfterFunc(linger, reset)
	pipes.Wait()
	overdue.Stop()
	t.forget()
	socket.Close(client)
	socket.Close(t.conn)
}

// pipe copies one direction until that ends.
func pipe(to net.Conn, from io.Reader) {
	buf := make([]byte, readBytes)
	for {
		n, readErr := from.Read(buf)
		if n > 0 {
			if _, err := to.Write(buf[:n]); err != nil {
				return // the other direction may still have that side's last frames to pass on
			}
		}
		switch {
		case readErr == io.EOF:
			_ = to.(interface{ CloseWrite() error }).CloseWrite() // if that fails, so does the other direction
			return
		case readErr != nil:
			socket.Reset(to)
			return
		}
	}
}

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
