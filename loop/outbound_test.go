package loop

import (
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/proto"
	"ticketing/test/kit/require"
)

// hugeKey is answered with a thousand grants.
var hugeKey = "huge" + strings.Repeat("k", 124)

var hugeGrantBytes = len(proto.AppendAcquired(nil, 1, 1, []byte(hugeKey)))

// shrinkSendBuffers lets tests fill the sockets of new clients quickly.
func (ts *testServer) shrinkSendBuffers(t *testing.T) {
	t.Helper()
	for _, ln := range ts.listeners {
		if ln, ok := ln.(syscall.Conn); ok {
			raw, err := ln.SyscallConn()
			if err == nil {
				_ = raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 128<<10) })
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}

// flood asks for answers without reading, a round for each request, until the server has
// queued over mib MiB of them or has dropped the client.
func (c *client) flood(t *testing.T, ts *testServer, mib int) {
	t.Helper()
	for i, before := 0, ts.queued(t); ts.queued(t)-before <= mib<<20 && ts.goneCount() == 0; i++ {
		if i == 1000 {
			t.Fatal("answers do not queue up")
		}
		asked := len(ts.fake.keys())
		if _, err := c.Write(acquire(uint64(i), hugeKey)); err != nil {
			return // dropped
		}
		require.Eventually(t, "the request is taken in, or the client dropped", func() bool {
			return len(ts.fake.keys()) > asked || ts.goneCount() > 0
		})
		ts.round(t)
	}
}

// tokens returns those of all grants in b, which may end in the middle of one.
func tokens(t *testing.T, b []byte) []uint64 {
	t.Helper()
	var list []uint64
	var r proto.Reply
	for {
		used, ok := proto.ParseReply(b, &r)
		if !ok {
			t.Fatalf("not a reply: %q", b)
		}
		if used == 0 {
			return list
		}
		if r.Op == 'A' {
			list = append(list, r.Token)
		}
		b = b[used:]
	}
}

// docs/internals/SPEC.md D12 and D14: a client that never reads is dropped at a bounded cost.
// Exactly the grants of which no byte reached the socket are released.
func TestSlowReaderIsDropped(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.Limits.OutboundBytes = 1 << 20 })
	c := ts.connect(t)
	c.flood(t, ts, 64)
	require.Eventually(t, "it is dropped", func() bool { return ts.goneCount() == 1 })
	if !ts.log.has("not reading responses") || ts.metric("ticketd_connections_dropped_total") != "1" {
		t.Fatal("not logged or not counted")
	}
	back := ts.fake.givenBack()
	if n := len(back) * hugeGrantBytes; n < 1<<20 || n > 2<<20 {
		t.Fatalf("%d bytes were queued, want a little over the limit", n)
	}
	got, _ := io.ReadAll(c.In) // ends in a reset, perhaps
	seen := tokens(t, got)
	if last := seen[len(seen)-1]; last >= back[0] {
		t.Fatalf("released from token %d, and the client read up to %d", back[0], last)
	}
	for i, token := range back {
		if token != back[0]+uint64(i) {
			t.Fatalf("token %d is missing from what is released", back[0]+uint64(i))
		}
	}
	if end := look(ts.fake, func() uint64 { return ts.fake.token }); back[len(back)-1] != end {
		t.Fatalf("released up to %d, granted up to %d", back[len(back)-1], end)
	}
}

// A client that was slow and reads again gets everything, in order, though its
// answers waited in the queue.
func TestBackedUpRepliesArriveInOrder(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.Limits.OutboundBytes = 64 << 20 })
	c := ts.connect(t)
	c.flood(t, ts, 1)
	all := look(ts.fake, func() uint64 { return ts.fake.token })
	for want := uint64(1); want <= all; want++ {
		if got := c.next(); got.Token != want {
			t.Fatalf("token %d where %d was due", got.Token, want)
		}
	}
	require.Eventually(t, "nothing waits any more", func() bool { return ts.queued(t) == 0 })
	ts.visit(t, func(f *frontend) {
		if n := len(f.backlog.list); n != 0 {
			t.Errorf("%d connections still wait for their socket", n)
		}
	})
}

// queued is how many bytes of replies wait in our queues.
func (ts *testServer) queued(t *testing.T) (n int) {
	t.Helper()
	return ts.sum(t, func(c *conn) int { return c.queuedBytes })
}

// Others are served while some do not read.
func TestSlowReadersDoNotHoldUpOthers(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.Limits.OutboundBytes = 64 << 20 })
	for range 4 {
		ts.connect(t).flood(t, ts, 0)
	}
	c := ts.connect(t)
	for i := range 1000 {
		if got := c.acquire(uint64(i), "k"); got.Owner != uint64(i) {
			t.Fatalf("got %+v", got)
		}
	}
}

// docs/internals/SPEC.md D12: grants that are still queued when the client disconnects are undelivered.
func TestDisconnectWithRepliesQueued(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.Limits.OutboundBytes = 64 << 20 })
	c := ts.connect(t)
	c.flood(t, ts, 1)
	_ = c.Conn.Conn.(*net.TCPConn).SetLinger(0)
	c.Close()
	require.Eventually(t, "the replica hears of it", func() bool { return ts.goneCount() == 1 })
	if n := len(ts.fake.givenBack()) * hugeGrantBytes; n < 1<<20 {
		t.Fatalf("%d bytes unsent", n)
	}
}

// A keep-alive does not overtake or cut what is under way to a slow client.
func TestKeepAliveIsSkippedWhileAnswersWait(t *testing.T) {
	clock := newTestClock()
	ts := start(t, func(cfg *Config) {
		cfg.Clock = clock.read
		cfg.Limits.OutboundBytes = 64 << 20
	})
	c := ts.connect(t)
	c.flood(t, ts, 1)
	ts.pass(t, clock, 30*time.Second)
	all := look(ts.fake, func() uint64 { return ts.fake.token })
	for want := uint64(1); want <= all; want++ {
		if got := c.next(); got.Token != want {
			t.Fatalf("%+v where token %d was due", got, want)
		}
	}
}
