package gateway

import (
	"bufio"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/node/edge"
	"ticketing/server/internal/admin"
)

// pipeListener accepts in-memory connections that seem to come from loopback.
type pipeListener chan net.Conn

type loopbackConn struct{ net.Conn }

var loopback = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 4000}

func (loopbackConn) RemoteAddr() net.Addr { return loopback }
func (pipeListener) Addr() net.Addr       { return loopback }

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return loopbackConn{c}, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) dial() net.Conn {
	near, far := net.Pipe()
	l <- far
	synctest.Wait()
	return near
}

func TestWaitsThatEndAtAFullListenerAreAnsweredAndEvictNobody(t *testing.T) {
	withRig(t, func(r *rig) {
		r.cfg.MaxWaiting = 2
		ln, server := make(pipeListener), admin.Server(&r.mux)
		go server.Serve(admin.BoundedListener(ln, 1, nil))
		defer server.Close()
		waiting := map[net.Conn]request{}
		for range r.cfg.MaxWaiting {
			c := ln.dial()
			_ = post("/acquire", "key=k&wait=9&shared=true").Write(c)
			waiting[c] = r.next(edge.AcquireExtended)
		}
		other := ln.dial()
		for _, q := range waiting {
			q.grant()
		}
		synctest.Wait()
		for c := range waiting {
			if got, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || got.StatusCode != http.StatusOK {
				r.t.Errorf("got %v, %v", got, err)
			}
		}
		if synctest.Wait(); other.SetDeadline(time.Time{}) != nil {
			r.t.Error("another connection was evicted")
		}
	})
}
