package loop

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/node/edge"
	"ticketing/proto"
	"ticketing/test/kit/require"
)

// testClock advances only when the test moves it.
type testClock struct{ at atomic.Uint64 }

func newTestClock() *testClock {
	c := &testClock{}
	c.at.Store(1_000_000_000_000)
	return c
}

func (c *testClock) read() consensus.MonotonicTime { return consensus.MonotonicTime(c.at.Load()) }

// pass lets time go by, and the server notice it.
func (ts *testServer) pass(t *testing.T, c *testClock, d time.Duration) {
	t.Helper()
	c.at.Add(uint64(d))
	ts.visit(t, func(*frontend) {})
	ts.round(t)
}

func withClock(c *testClock) func(*Config) {
	return func(cfg *Config) { cfg.Clock, cfg.Limits.DrainPause = c.read, 0 }
}

// Requests may share a segment with the response to the challenge.
func TestRequestsMayFollowTheAnswerInOneSegment(t *testing.T) {
	ts := start(t, nil)
	c := ts.dial(t)
	c.write(append(answer("", c.nonce()), acquire(3, "k")...))
	if got := c.next(); got.Op != 'A' || got.Owner != 3 {
		t.Fatalf("got %+v", got)
	}
}

// Client and server must both have a secret, or neither. Any of several secrets is accepted.
func TestSecretsMustMatch(t *testing.T) {
	for _, tc := range []struct {
		server []string
		client string
		ok     bool
	}{
		{nil, "", true},
		{nil, "s", false},
		{[]string{"s"}, "", false},
		{[]string{"s"}, "s", true},
		{[]string{"s"}, "t", false},
		{[]string{"old", "new"}, "old", true},
		{[]string{"old", "new"}, "new", true},
		{[]string{"old", "new"}, "oldnew", false},
	} {
		t.Run(fmt.Sprintf("%q takes %q", tc.server, tc.client), func(t *testing.T) {
			ts := start(t, func(cfg *Config) {
				cfg.Limits.AuthFailureDelay = time.Millisecond
				cfg.Secrets = secrets(tc.server...)
			})
			c := ts.dial(t)
			c.write(append(answer(tc.client, c.nonce()), acquire(1, "k")...))
			if tc.ok {
				if got := c.next(); got.Op != 'A' {
					t.Fatalf("got %+v", got)
				}
				return
			}
			if got := c.rest(); got != "Eauth_failed\n" {
				t.Fatalf("got %q", got)
			}
			if n := len(ts.fake.keys()); n != 0 {
				t.Fatalf("%d requests of an unauthenticated client were accepted", n)
			}
		})
	}
}

// secrets are for a Config.
func secrets(texts ...string) func() [][]byte {
	var list [][]byte
	for _, s := range texts {
		list = append(list, []byte(s))
	}
	return func() [][]byte { return list }
}

// auth_failed is delayed by about a second.
func TestWrongDigestIsHeldBack(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	c := ts.dial(t)
	c.write(answer("wrong", c.nonce()))
	require.Eventually(t, "one is held", func() bool { return ts.heldNow() == 1 })
	ts.pass(t, clock, 999*time.Millisecond)
	if ts.heldNow() != 1 {
		t.Fatal("let go too early")
	}
	ts.pass(t, clock, time.Millisecond)
	if got := c.rest(); got != "Eauth_failed\n" {
		t.Fatalf("got %q", got)
	}
	if ts.heldNow() != 0 {
		t.Fatal("still counted as held")
	}
}

func (ts *testServer) heldNow() int { return int(ts.gate.delayedRejections.Load()) }

// The number of delayed rejections is bounded.
func TestDelayedRejectionsAreBounded(t *testing.T) {
	clock := newTestClock()
	ts := start(t, func(cfg *Config) {
		cfg.Clock = clock.read
		cfg.Limits.MaxDelayedRejections = 2
	})
	for i := range 2 {
		c := ts.dial(t)
		c.write(answer("wrong", c.nonce()))
		require.Eventually(t, "it is held", func() bool { return ts.heldNow() == i+1 })
	}
	c := ts.dial(t)
	c.write(answer("wrong", c.nonce()))
	if got := c.rest(); got != "" {
		t.Fatalf("got %q", got)
	}
	// A disconnect frees its slot.
	ts.pass(t, clock, time.Second)
	require.Eventually(t, "none is held", func() bool { return ts.heldNow() == 0 })
}

// Errors: auth_failed when there is no answer within 10 s, however busy the
// client is with sending something else.
func TestHandshakeHasATimeLimit(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	c := ts.dial(t)
	c.nonce()
	for i := range 10 {
		if i > 0 {
			ts.pass(t, clock, time.Second)
		}
		c.write([]byte("x"))
		require.Eventually(t, "the byte arrives", func() bool { return ts.buffered(t) == i+1 })
	}
	ts.pass(t, clock, 999*time.Millisecond)
	if n := ts.gate.conns.Load(); n != 1 {
		t.Fatalf("%d connections before the limit", n)
	}
	ts.pass(t, clock, time.Millisecond)
	if got := c.rest(); got != "Eauth_failed\n" {
		t.Fatalf("got %q", got)
	}
	if got := ts.metric(`ticketd_handshake_failures_total{why="timeout"}`); got != "1" {
		t.Fatalf("counted %q", got)
	}
}

// buffered is how much the only connection has sent that is not parsed.
func (ts *testServer) buffered(t *testing.T) int {
	return ts.sum(t, func(c *conn) int { return c.link.sock.InboundBuffered() })
}

// A response that can't be a digest is rejected as early as possible.
func TestBrokenAnswersAreRefused(t *testing.T) {
	for name, line := range map[string]string{
		"empty line":    "\n",
		"short":         "abc\n",
		"too long":      strings.Repeat("A", 44),
		"no newline":    strings.Repeat("A", 1<<20),
		"a request":     string(acquire(1, "k")),
		"http":          "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
		"carriage":      string(bytes.Replace(answer("", []byte("n")), []byte("\n"), []byte("\r\n"), 1)),
		"zeros":         string(make([]byte, 100)),
		"right length":  strings.Repeat("A", 43) + "\n",
		"43 newlines":   strings.Repeat("\n", 43),
		"with a digest": strings.Repeat(" ", 10) + string(proto.Digest(nil, nil)) + "\n",
	} {
		t.Run(name, func(t *testing.T) {
			ts := start(t, func(cfg *Config) { cfg.Limits.AuthFailureDelay = time.Millisecond })
			c := ts.dial(t)
			c.nonce()
			go io.WriteString(c, line) // it may be cut off in the middle
			got, _ := io.ReadAll(c.In)
			if string(got) != "Eauth_failed\n" {
				t.Fatalf("got %q", got)
			}
			if got := ts.metric(`ticketd_handshake_failures_total{why="digest"}`); got != "1" {
				t.Fatalf("counted %q", got)
			}
		})
	}
}

// A response can't be replayed on another connection.
func TestRecordedAnswerIsRefused(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.Limits.AuthFailureDelay = time.Millisecond })
	c := ts.dial(t)
	recorded := answer("", c.nonce())
	c.write(recorded)
	if got := c.acquire(1, "k"); got.Op != 'A' {
		t.Fatalf("got %+v", got)
	}
	again := ts.dial(t)
	again.nonce()
	again.write(recorded)
	if got := again.rest(); got != "Eauth_failed\n" {
		t.Fatalf("got %q", got)
	}
}

func TestNoncesDiffer(t *testing.T) {
	seen := map[string]bool{}
	for range 1000 {
		random := string(protocolWire2(false).newHandshake(edge.New(0), challengeFacts{}).challenge())
		if seen[random] {
			t.Fatal("a nonce came twice")
		}
		seen[random] = true
	}
}

// A connection cut after any byte of answer and request leaves nothing behind,
// and the request counts only if it came whole.
func TestConnectionCutAtEveryByte(t *testing.T) {
	ts := start(t, nil)
	whole := len(answer("", nil)) + len(acquire(1, "wait"))
	for n := range whole + 1 {
		c := ts.dial(t)
		b := append(answer("", c.nonce()), acquire(1, "wait")...)
		c.write(b[:n])
		c.Close()
	}
	require.Eventually(t, "all connections have ended", func() bool { return ts.gate.conns.Load() == 0 })
	ts.visit(t, func(*frontend) {})
	ts.round(t)
	if got := len(ts.fake.keys()); got != 1 {
		t.Fatalf("%d requests were taken in, want the whole one", got)
	}
	if open := look(ts.fake, func() int { return ts.fake.open }); open != 0 {
		t.Fatalf("the replica has %d connections", open)
	}
}
