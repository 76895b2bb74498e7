package loop

import (
	"bytes"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// docs/internals/SPEC.md D12: a half-close is the end of the connection, and what was received
// before it takes effect anyway.
func TestHalfCloseEndsTheConnection(t *testing.T) {
	ts := start(t, nil)
	c := ts.connect(t)
	c.write(append(acquire(1, "one"), acquire(2, "wait")...))
	if err := c.Conn.Conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	require.Eventually(t, "the replica hears of it", func() bool { return ts.goneCount() == 1 })
	if got := ts.fake.keys(); len(got) != 2 {
		t.Fatalf("requests taken in: %q", got)
	}
	c.rest()
}

func (ts *testServer) goneCount() int {
	return look(ts.fake, func() int { return ts.fake.gone })
}

// FIN and RST are both noticed at once, while nothing is under way.
func TestClosedConnectionIsNoticed(t *testing.T) {
	for name, linger := range map[string]int{"FIN": -1, "RST": 0} {
		t.Run(name, func(t *testing.T) {
			ts := start(t, nil)
			c := ts.connect(t)
			c.write(acquire(1, "wait"))
			require.Eventually(t, "it waits", func() bool { return len(ts.fake.keys()) == 1 })
			_ = c.Conn.Conn.(*net.TCPConn).SetLinger(linger)
			c.Close()
			require.Eventually(t, "the replica hears of it", func() bool { return ts.goneCount() == 1 })
		})
	}
}

// docs/internals/SPEC.md D12: a grant is undelivered if its write fails, as when the client disconnects
// during the sync.
func TestReplyToAResetConnectionCountsAsUnsent(t *testing.T) {
	store := &fakeStore{hold: make(chan struct{})}
	ts := start(t, func(cfg *Config) {
		cfg.Store = store
		cfg.WriteOnLoop = true // so that the loop learns of the reset by its write
	})
	t.Cleanup(store.release)
	c := ts.connect(t)
	require.Eventually(t, "it is open", func() bool { return look(ts.fake, func() bool { return ts.fake.open == 1 }) })
	fd := ts.onlySocket(t)
	c.write(acquire(7, "k"))
	require.Eventually(t, "the request is taken in", func() bool { return len(ts.fake.keys()) == 1 })
	_ = c.Conn.Conn.(*net.TCPConn).SetLinger(0)
	c.Close()
	require.Eventually(t, "the reset has come", func() bool {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err == nil && info.State == unix.BPF_TCP_CLOSE
	})
	store.release()
	require.Eventually(t, "the grant comes back", func() bool { return slices.Equal(ts.fake.givenBack(), []uint64{1}) })
}

// onlySocket is the descriptor of the one connection that there is.
func (ts *testServer) onlySocket(t *testing.T) (fd int) {
	t.Helper()
	return ts.sum(t, func(c *conn) int { return c.link.sock.Fd() })
}

// A reused descriptor gets no frame that was meant for its previous connection.
func TestNewConnectionGetsNothingOfAnOldOne(t *testing.T) {
	store := &fakeStore{hold: make(chan struct{})}
	clock := newTestClock()
	ts := start(t, func(cfg *Config) {
		cfg.Store = store
		cfg.Clock = clock.read
	})
	t.Cleanup(store.release)
	const clients = 20
	for i := range clients {
		c := ts.connect(t)
		c.write(append(acquire(uint64(i), "old"), "Z"[:i%2]...))
		require.Eventually(t, "it is taken in", func() bool { return len(ts.fake.keys()) == i+1 })
		c.Close()
	}
	require.Eventually(t, "all are gone", func() bool { return ts.gate.conns.Load() == 0 })
	var fresh []*client
	for range clients {
		fresh = append(fresh, ts.connect(t))
	}
	store.release()
	ts.pass(t, clock, DefaultLimits().Linger)
	for i, c := range fresh {
		if got := c.acquire(uint64(1000+i), "new"); got.Op != 'A' || got.Owner != uint64(1000+i) {
			t.Fatalf("got %+v", got)
		}
	}
}

// Above the connection limit, a line without a space replaces the challenge.
func TestTooManyConnectionsAreRejected(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.MaxConns = 2 })
	first, second := ts.connect(t), ts.connect(t)
	if got := ts.dial(t).rest(); got != "too_many_connections\n" {
		t.Fatalf("got %q", got)
	}
	if got := ts.metric(`ticketd_connections_turned_away_total{why="too_many_connections"}`); got != "1" {
		t.Fatalf("counted %q", got)
	}
	first.Close()
	require.Eventually(t, "there is room", func() bool { return ts.gate.conns.Load() == 1 })
	if got := ts.connect(t).acquire(1, "k"); got.Op != 'A' {
		t.Fatalf("got %+v", got)
	}
	if got := second.acquire(1, "k"); got.Op != 'A' {
		t.Fatalf("got %+v", got)
	}
}

// Thousands of connections at once, each served, and afterwards memory
// and descriptors are where they were.
func TestThousandsOfConnections(t *testing.T) {
	need.Slow(t)
	const conns = 3000
	ts := start(t, nil)
	before, heapBefore := openFiles(t), heapBytes()
	clients := make([]*client, conns)
	var wg sync.WaitGroup
	for w := range 8 {
		wg.Go(func() {
			for i := w; i < conns; i += 8 {
				nc, err := net.Dial("tcp", ts.Addr().String())
				if err != nil {
					t.Error(err)
					return
				}
				clients[i] = ts.adopt(t, nc)
				clients[i].write(append(answer("", clients[i].nonce()), acquire(uint64(i), "k")...))
			}
		})
	}
	wg.Wait()
	if t.Failed() {
		return
	}
	for i, c := range clients {
		if got := c.next(); got.Op != 'A' || got.Owner != uint64(i) {
			t.Fatalf("connection %d got %+v", i, got)
		}
	}
	if n := ts.gate.conns.Load(); n != conns {
		t.Fatalf("%d connections", n)
	}
	for _, c := range clients {
		c.Close()
	}
	require.Eventually(t, "all have ended", func() bool { return ts.gate.conns.Load() == 0 })
	require.Eventually(t, "descriptors are back", func() bool { return openFiles(t) <= before })
	clear(clients)
	if grown := heapBytes() - heapBefore; grown > 4<<20 {
		t.Fatalf("the heap has grown by %d bytes", grown)
	}
	if n := ts.sum(t, func(*conn) int { return 1 }); n != 0 {
		t.Errorf("%d deadlines are left", n)
	}
}

// heapBytes is what is in use.
func heapBytes() int64 {
	runtime.GC()
	runtime.GC() // what finalizers let go of in the first
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// The server sends a keep-alive after 10 s without output, whatever the client sends.
func TestKeepAliveIsSentAfterSilence(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	c := ts.connect(t)
	c.acquire(1, "k")
	ts.pass(t, clock, 6*time.Second)
	if got := c.acquire(2, "k"); got.Op != 'A' { // the silence begins again
		t.Fatalf("got %+v", got)
	}
	ts.pass(t, clock, 9*time.Second)
	if got := c.acquire(3, "k"); got.Op != 'A' {
		t.Fatalf("a keep-alive after 9 s: %+v", got)
	}
	for range 3 {
		ts.pass(t, clock, 10*time.Second)
		if got := c.next(); got.Op != 0 {
			t.Fatalf("got %+v", got)
		}
	}
	received := ts.metric("ticketd_received_bytes_total")
	ts.pass(t, clock, 6*time.Second)
	c.write([]byte("\n")) // a client that is not silent, and receives nothing
	require.Eventually(t, "it arrives", func() bool { return ts.metric("ticketd_received_bytes_total") != received })
	ts.pass(t, clock, 4*time.Second)
	if got := c.next(); got.Op != 0 {
		t.Fatalf("got %+v", got)
	}
}

func TestKeepAlivesShareABeatAndAreNeverEarly(t *testing.T) {
	const beat = 100 * time.Millisecond
	for sent, want := range map[time.Duration]time.Duration{0: 0, 1: beat, beat: beat, beat + 1: 2 * beat} {
		if got := keepAliveDue(after(0, sent), 10*time.Second); got != after(0, 10*time.Second+want) {
			t.Errorf("last output at %v: the keep-alive is due at %v", sent, time.Duration(got))
		}
	}
}

// With TCP_USER_TIMEOUT of 15 s a vanished peer is noticed soon
// after the keep-alive.
func TestConnectionsInheritTheSocketOptions(t *testing.T) {
	ts := start(t, nil)
	c := ts.connect(t)
	c.acquire(1, "k")
	fd := ts.onlySocket(t)
	for _, o := range []struct{ level, option, want int }{
		{unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 15_000},
		{unix.IPPROTO_TCP, unix.TCP_NODELAY, 1},
		{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
		{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, int(clientTimeouts.Idle.Seconds())},
	} {
		got, err := unix.GetsockoptInt(fd, o.level, o.option)
		if err != nil || got != o.want {
			t.Errorf("option %d is %d (%v), want %d", o.option, got, err, o.want)
		}
	}
}

// docs/internals/SPEC.md D14: an overloaded connection is closed, and its pending grants count as undelivered.
func TestDroppedConnectionIsClosed(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.Sequencer.(*fakeSequencer).view.MaxInflight = 1 })
	c := ts.connect(t)
	c.write(append(acquire(1, "k"), bytes.Repeat(proto.AppendRelease(nil, 1, []byte("wait")), edge.DropFactor)...))
	if b, _ := c.In.Peek(1); len(b) != 0 {
		t.Fatalf("got %q", b)
	}
	require.Eventually(t, "the replica hears of it", func() bool { return ts.goneCount() == 1 })
	require.Eventually(t, "the grant comes back", func() bool { return len(ts.fake.givenBack()) == 1 })
	if !ts.log.has("closing client connection") || ts.metric("ticketd_connections_dropped_total") != "1" {
		t.Fatal("not logged or not counted")
	}
}

// A port that is taken is an error that names it.
func TestPortInUse(t *testing.T) {
	ts := start(t, nil)
	cfg := testConfig(newFakeReplica())
	cfg.Listen = ts.Addr().String()
	_, err := Start(cfg)
	if err == nil || !strings.Contains(err.Error(), fmt.Sprint(ts.Addr())) {
		t.Fatalf("got %v", err)
	}
}
