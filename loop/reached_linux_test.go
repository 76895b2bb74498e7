//go:build !portable

package loop

import (
	"math"
	"net"
	"syscall"
	"testing"
	"time"

	"ticketing/node"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
	"ticketing/test/kit/vanish"
)

// In these tests the server's clock moves only when they say so, whereas the kernel's runs.

// newCall begins a roll call in which every question counts, however old.
func (ts *testServer) newCall(ask int) node.RollCall {
	return node.RollCall{Since: ts.cfg.Clock(), Ask: ask}
}

func (ts *testServer) callRoll(t *testing.T, call node.RollCall) node.Presence {
	return require.Value(ts.CallRoll(t.Context(), call)).Best
}

func (ts *testServer) reached(t *testing.T) bool { return ts.callRoll(t, ts.newCall(0)) != node.Gone }

func (ts *testServer) wantPresence(t *testing.T, call node.RollCall, want node.Presence, when string) {
	t.Helper()
	if got := ts.callRoll(t, call); got != want {
		t.Fatalf("%s: the presence is %d, want %d", when, got, want)
	}
}

// idleClient returns a client that has acknowledged all that it was sent.
func (ts *testServer) idleClient(t *testing.T, clock *testClock) *client {
	c := ts.connect(t)
	c.acquire(1, "k")
	c.write([]byte("\n")) // this carries the acknowledgement, which the kernel would delay
	ts.pass(t, clock, time.Millisecond)
	return c
}

func (ts *testServer) wantReached(t *testing.T, want bool, when string) {
	t.Helper()
	if got := ts.reached(t); got != want {
		t.Errorf("%s: reached is %v, want %v", when, got, want)
	}
}

func TestAClientThatHasLeftCountsForAWhile(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	c := ts.connect(t)
	c.acquire(1, "k")
	c.Close()
	require.Eventually(t, "the client has left", func() bool { return ts.gate.conns.Load() == 0 })
	ts.pass(t, clock, 12*time.Second)
	ts.wantReached(t, true, "after 12 s")
	ts.pass(t, clock, 2*time.Second)
	ts.wantReached(t, false, "after 14 s")
}

func TestHealthChecksAndTheGatewayAreNoLockClients(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.Sequencer.(*fakeSequencer).view.Extended = true })
	ts.dial(t).nonce()
	ts.wantReached(t, false, "with a connection that has not authenticated")

	gateway := ts.adopt(t, require.Value(ts.DialGateway(t.Context(), 1)))
	gateway.write(answer("", gateway.nonce()))
	gateway.acquire(1, "k")
	ts.wantReached(t, false, "after a request of the gateway")
}

func TestOneLiveMachineCountsAmongManySilentOnes(t *testing.T) {
	need.Slow(t)
	clock := newTestClock()
	ts := start(t, func(cfg *Config) {
		withClock(clock)(cfg)
		cfg.IOLoops = 1
		cfg.Limits.Silence = 200 * time.Millisecond
	})
	for range silenceChecksPerTurn + 1 {
		ts.connect(t).acquire(1, "k")
	}
	ts.pass(t, clock, time.Second)
	require.Eventually(t, "the silent connections do not count", func() bool { return !ts.reached(t) })

	live := ts.connect(t)
	require.Eventually(t, "a client counts although only the kernel remembers it", func() bool {
		live.acquire(1, "k")
		ts.round(t) // the turn that has read the request notes the old time
		ts.pass(t, clock, time.Second)
		return ts.reached(t)
	})
}

func TestAClientThatDoesNothingAnswersOnlyOnceItIsAsked(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	ts.idleClient(t, clock)
	ts.wantPresence(t, ts.newCall(0), node.Unasked, "before the question")
	ts.wantPresence(t, ts.newCall(1), node.Missing, "with the question")
	require.Eventually(t, "its machine has answered", func() bool { return ts.callRoll(t, ts.newCall(0)).HasAnswered() })
	ts.pass(t, clock, time.Second)
	ts.wantPresence(t, ts.newCall(0), node.Unasked, "in the next call")
}

func TestAClientWhoseAnswersAreLostIsMissing(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	c := ts.idleClient(t, clock)
	vanish.Deafen(t, c.Conn.Conn)
	ts.wantPresence(t, ts.newCall(1), node.Missing, "with the question")
	c.write([]byte("\n"))
	require.Eventually(t, "the kernel has repeated the question", func() bool { return vanish.DroppedPackets(t, c.Conn.Conn) > 3 })
	ts.wantPresence(t, ts.newCall(1), node.Missing, "although its own bytes arrive")

	call := ts.newCall(1)
	call.Witnessed = []string{"192.0.2.1"}
	ts.wantPresence(t, call, node.Missing, "while the witness hears another host")
	call.Witnessed = []string{"192.0.2.1", "127.0.0.1"}
	ts.wantPresence(t, call, node.CutOff, "while the witness hears its host")

	call.AskedSince = clock.read()
	require.Eventually(t, "an older question does not count", func() bool { return ts.callRoll(t, call) == node.Unasked })

	vanish.Hear(t, c.Conn.Conn)
	require.Eventually(t, "it has answered late", func() bool { return ts.callRoll(t, ts.newCall(0)) == node.AnsweredLate })
}

func TestOneAnswerCountsAmongManyMissingClients(t *testing.T) {
	clock := newTestClock()
	ts := start(t, func(cfg *Config) {
		withClock(clock)(cfg)
		cfg.IOLoops = 1
	})
	for range writesPerTurn + 1 {
		vanish.Deafen(t, ts.idleClient(t, clock).Conn.Conn)
	}
	ts.idleClient(t, clock)
	ts.wantPresence(t, ts.newCall(1), node.Unasked, "after one question")
	ts.wantPresence(t, ts.newCall(math.MaxInt), node.Missing, "after all questions")
	require.Eventually(t, "the last client has answered", func() bool { return ts.callRoll(t, ts.newCall(0)).HasAnswered() })
}

func TestAClientThatComesAndGoesDuringARollCallHasAnswered(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	call := ts.newCall(0)
	ts.idleClient(t, clock).Close()
	require.Eventually(t, "the client has left", func() bool { return ts.gate.conns.Load() == 0 })
	ts.wantPresence(t, call, node.Answered, "in that call")
	ts.wantPresence(t, ts.newCall(0), node.Left, "in the next call")
}

func TestARollCallSaysWhoHasAnswered(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	beforeItsArrival := ts.newCall(0)
	want := ts.idleClient(t, clock).LocalAddr().String()
	for _, call := range []node.RollCall{beforeItsArrival, ts.newCall(1)} {
		require.Eventually(t, "the client at "+want+" has answered", func() bool {
			found := require.Value(ts.CallRoll(t.Context(), call))
			return found.Best.HasAnswered() && found.Address == want
		})
	}
}

func TestAClientOfWire3CannotBeAsked(t *testing.T) {
	ts := start(t, withWire3)
	ts.connect3(t)
	ts.visit(t, func(*frontend) {}) // the handshake is over
	ts.wantPresence(t, ts.newCall(1), node.Unaskable, "wire 3")
}

func TestARollCallDoesNotFillTheSocketOfAClientThatDoesNotRead(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			require.NoError(t, syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, askWindowMin/4))
		})
	}}
	c := ts.adopt(t, require.Value(dialer.Dial("tcp", ts.Addr().String())))
	c.write(answer("", c.nonce()))
	c.acquire(1, "k")
	require.Eventually(t, "the client is not asked", func() bool {
		ts.pass(t, clock, time.Millisecond)
		return ts.callRoll(t, ts.newCall(1)) == node.Unaskable
	})
}
