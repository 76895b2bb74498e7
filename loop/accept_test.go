package loop

import (
	"context"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/panjf2000/gnet/v2"
	gnetErrors "github.com/panjf2000/gnet/v2/pkg/errors"
	"golang.org/x/sys/unix"

	"ticketing/loop/internal/socket"
	"ticketing/test/kit/require"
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

// The server survives running out of descriptors, and logs it once each time.
func TestAcceptGoesOnAfterAnError(t *testing.T) {
	ts := start(t, nil)
	inner, err := socket.Listen("127.0.0.1:0", &clientTimeouts)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan bool)
	go func() {
		socket.Accept(&tiredListener{Listener: inner}, ts.cfg.Log, func(nc net.Conn) { ts.admitPlain(nc, protocolWire2(false)) })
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

// gnet must not reuse the zone name of a link-local address as a buffer: the whole process
// shares that string.
func TestIPv6ZoneNameIsNotReusedAsABuffer(t *testing.T) {
	ts := start(t, nil)
	ln, err := socket.Listen("127.0.0.1:0", &clientTimeouts)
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
		ts.admitPlain(accepted, protocolWire2(false))
		for i := range len(zone) {
			c.write([]byte("x"))
			require.Eventually(t, "the byte arrives", func() bool { return ts.buffered(t) == i+1 })
		}
		c.Close()
		require.Eventually(t, "it has ended", func() bool { return ts.gate.conns.Load() == 0 })
	}
	if zone != "lo" {
		t.Errorf("the interface is called %q now", zone)
	}
}

// If an event loop exits, the server stops with an error.
func TestEventLoopThatExitsEndsTheServer(t *testing.T) {
	ts := start(t, nil)
	c := ts.connect(t)
	c.acquire(1, "k")
	end := gnet.RunnableFunc(func(context.Context) error { return gnetErrors.ErrEngineShutdown })
	if err := ts.loops[0].turns.loop.Execute(t.Context(), end); err != nil {
		t.Fatal(err)
	}
	<-ts.Done()
	if err := ts.Err(); err == nil || !strings.Contains(err.Error(), "event loop") {
		t.Fatalf("got %v", err)
	}
	c.rest()
}

func TestMaxConnsHoldsUnderAStorm(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.MaxConns, cfg.IOLoops = 2, 1 })
	busy, goOn := make(chan struct{}), make(chan struct{})
	ts.driver.call(func() { close(busy); <-goOn })
	<-busy // so the acceptors decide before the loop has seen any of their connections
	var clients []*client
	for range 20 {
		clients = append(clients, ts.dial(t))
	}
	func() {
		defer close(goOn)
		require.Eventually(t, "all but two are rejected", func() bool { return ts.metric(tooManyConnections) == "18" })
	}()
	admitted := slices.DeleteFunc(clients, func(c *client) bool {
		line, _ := c.In.ReadString('\n')
		return !strings.HasPrefix(line, "sha256 ")
	})
	if len(admitted) != 2 {
		t.Errorf("%d were admitted", len(admitted))
	}
}

const tooManyConnections = `ticketd_connections_turned_away_total{why="too_many_connections"}`

func TestSilentLatecomersOnTheTLSPortBlockNoClient(t *testing.T) {
	ts := start(t, func(cfg *Config) {
		withTLS(cfg)
		cfg.MaxConns, cfg.Limits.Handshake = 1, time.Hour
	})
	first := ts.connect(t)
	for range 2 * pendingMax {
		ts.dialTLS(t) // and no handshake
	}
	require.Eventually(t, "the oldest are pushed out", func() bool {
		return ts.metric(`ticketd_handshake_failures_total{why="tls"}`) == strconv.Itoa(pendingMax)
	})
	if got := ts.dialTLS(t).rest(); got != "too_many_connections\n" {
		t.Errorf("one that speaks receives %q", got)
	}
	first.Close()
	require.Eventually(t, "there is room", func() bool { return ts.metric("ticketd_connections") == "0" })
	if got := ts.connectTLS(t).acquire(1, "k"); got.Op != 'A' {
		t.Errorf("got %+v", got)
	}
}

func TestAConnectionThatEpollRefusesIsClosedAndLogged(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.MaxConns = 1 })
	null, err := os.Open(os.DevNull) // which epoll does not support
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	nc, other, err := socketPair()
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	raw, _ := nc.(syscall.Conn).SyscallConn()
	if _ = raw.Control(func(fd uintptr) { err = unix.Dup3(int(null.Fd()), int(fd), 0) }); err != nil {
		t.Fatal(err)
	}
	before := openFiles(t)
	ts.admitPlain(nc, protocolWire2(false))
	if !ts.log.has("epoll refused the socket") || openFiles(t) >= before {
		t.Errorf("%d files are open, and were %d; the log has %q", openFiles(t), before, ts.log.text())
	}
	ts.connect(t).acquire(1, "its-place-is-free")
}
