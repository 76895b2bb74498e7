package loop

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/panjf2000/gnet/v2"
	gnetErrors "github.com/panjf2000/gnet/v2/pkg/errors"

	"ticketing/node"
)

// tiredListener fails a few times before each connection.
type tiredListener struct {
	net.Listener
	calls atomic.Int64
}

func (l *tiredListener) Accept() (net.Conn, error) {
	if n := l.calls.Add(1); n%4 != 0 {
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	return l.Listener.Accept()
}

// Too many files open is no reason to end: the server tries on, and says so
// once each time.
func TestAcceptGoesOnAfterAnError(t *testing.T) {
	ts := start(t, nil)
	inner, err := listen("127.0.0.1:0", &clientPatiences)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan bool)
	go func() {
		ts.accept(&tiredListener{Listener: inner}, ts.admitPlain(node.ViaPlain))
		close(done)
	}()
	for i := range 3 {
		nc, err := net.Dial("tcp", inner.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		c := ts.adopt(t, nc)
		c.write(answer("", c.nonce()))
		if got := c.acquire(uint64(i), "k"); got.Owner != uint64(i) {
			t.Fatalf("got %+v", got)
		}
	}
	inner.Close()
	<-done
	if n := strings.Count(ts.log.text(), "accept failed"); n != 4 {
		t.Fatalf("%d lines in the log, want one for each of 3 connections and one at the end", n)
	}
}

// What clients send is never written over the name of the interface at which those by
// link-local addresses come in: that text is the whole process's.
func TestNobodyWritesOverAZone(t *testing.T) {
	ts := start(t, nil)
	ln, err := listen("127.0.0.1:0", &clientPatiences)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	zone := strings.Clone("lo")
	for range 20 {
		nc, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		c := ts.adopt(t, nc)
		accepted, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		from := accepted.RemoteAddr().(*net.TCPAddr)
		from.IP, from.Zone = net.IPv6loopback, zone
		ts.admitPlain(node.ViaPlain)(accepted)
		for i := range len(zone) {
			c.write([]byte("x"))
			eventually(t, "the byte arrives", func() bool { return ts.buffered(t) == i+1 })
		}
		c.Close()
		eventually(t, "it has ended", func() bool { return ts.conns.Load() == 0 })
	}
	if zone != "lo" {
		t.Errorf("the interface is called %q now", zone)
	}
}

// An event loop that ends unasked ends the server, with an error.
func TestLoopThatEndsByItself(t *testing.T) {
	ts := start(t, nil)
	c := ts.connect(t)
	c.acquire(1, "k")
	end := gnet.RunnableFunc(func(context.Context) error { return gnetErrors.ErrEngineShutdown })
	if err := ts.rounds.loop.Execute(t.Context(), end); err != nil {
		t.Fatal(err)
	}
	<-ts.Done()
	if err := ts.Err(); err == nil || !strings.Contains(err.Error(), "event loop") {
		t.Fatalf("got %v", err)
	}
	c.rest()
}
