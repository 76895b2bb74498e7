//go:build !portable

package loop

import (
	"testing"
	"time"

	"ticketing/test/require"
)

// In these tests the server's clock moves only when they say so, whereas the kernel's runs.

func (ts *testServer) wantReached(t *testing.T, want bool, when string) {
	t.Helper()
	if got := ts.ReachedByClients(t.Context()); got != want {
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
	require.Eventually(t, "the silent connections do not count", func() bool { return !ts.ReachedByClients(t.Context()) })

	live := ts.connect(t)
	require.Eventually(t, "a client counts although only the kernel remembers it", func() bool {
		live.acquire(1, "k")
		ts.round(t) // the turn that has read the request notes the old time
		ts.pass(t, clock, time.Second)
		return ts.ReachedByClients(t.Context())
	})
}
