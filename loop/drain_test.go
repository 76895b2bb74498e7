package loop

import (
	"fmt"
	"testing"
	"time"

	"ticketing/proto"
	"ticketing/test/kit/require"
)

// What is in flight is answered, what comes later gets
// not_active, whoever waits no_leader, whoever connects is rejected, and
// then the server ends without an error.
func TestDrainAnswersWhatIsInFlight(t *testing.T) {
	for _, onLoop := range []bool{true, false} {
		t.Run(fmt.Sprintf("on loop %t", onLoop), func(t *testing.T) {
			store := &fakeStore{}
			ts := start(t, func(cfg *Config) {
				cfg.Store = store
				cfg.WriteOnLoop = onLoop
			})
			t.Cleanup(store.release)
			waiting, late := ts.connect(t), ts.connect(t)
			waiting.write(acquire(1, "wait"))
			late.acquire(2, "before")
			require.Eventually(t, "it waits", func() bool { return len(ts.fake.keys()) == 2 })
			inFlight := ts.connect(t)
			store.holdUp()
			inFlight.write(acquire(3, "k"))
			require.Eventually(t, "it is in flight", func() bool { return len(ts.fake.keys()) == 3 })
			ts.Drain(0)
			if got := ts.dial(t).rest(); got != "shutting_down\n" {
				t.Fatalf("a newcomer got %q", got)
			}
			late.write(acquire(4, "late"))
			store.release()
			if got := inFlight.next(); got.Op != 'A' || got.Owner != 3 {
				t.Fatalf("what was in flight got %+v", got)
			}
			if got := waiting.next(); got.Text != string(proto.NoLeader) {
				t.Fatalf("the waiter got %+v", got)
			}
			<-ts.Done()
			if ts.Err() != nil {
				t.Fatal(ts.Err())
			}
			for _, c := range []*client{inFlight, waiting} {
				if got := c.rest(); got != "" {
					t.Fatalf("behind the answer: %q", got)
				}
			}
		})
	}
}

// A request that comes while the server drains gets not_active.
func TestRequestWhileDrainingIsRefused(t *testing.T) {
	ts := start(t, nil)
	c := ts.connect(t)
	c.acquire(1, "k")
	look(ts.fake, func() int { ts.fake.stuck = true; return 0 })
	ts.Drain(0)
	require.Eventually(t, "the replica drains", func() bool { return look(ts.fake, func() bool { return ts.fake.draining }) })
	if got := c.acquire(2, "k"); got.Text != string(proto.NotActive) {
		t.Fatalf("got %+v", got)
	}
	look(ts.fake, func() int { ts.fake.stuck = false; return 0 })
	ts.driver.request()
}

// A server that never becomes idle ends all the same, in time.
func TestDrainHasATimeLimit(t *testing.T) {
	clock := newTestClock()
	ts := start(t, withClock(clock))
	look(ts.fake, func() int { ts.fake.stuck = true; return 0 })
	c := ts.connect(t)
	c.acquire(1, "k")
	clock.at.Add(uint64(time.Hour)) // in which nothing happens: the time begins with the Drain
	ts.Drain(time.Second)
	require.Eventually(t, "the replica drains", func() bool { return look(ts.fake, func() bool { return ts.fake.draining }) })
	ts.pass(t, clock, DefaultLimits().Drain-time.Second-time.Millisecond)
	select {
	case <-ts.Done():
		t.Fatal("ended before the limit")
	default:
	}
	clock.at.Add(uint64(time.Millisecond))
	ts.driver.request()
	<-ts.Done()
	if ts.Err() != nil {
		t.Fatal(ts.Err())
	}
	c.rest()
}

// Answers that wait in a queue are handed over before the end, to whoever
// reads; for others the end does not wait long.
func TestDrainFlushesQueues(t *testing.T) {
	ts := start(t, func(cfg *Config) {
		cfg.Limits.OutboundBytes = 64 << 20
		cfg.Limits.DrainFlush = patience // the reader's own pace decides
	})
	c := ts.connect(t)
	c.flood(t, ts, 1)
	all := look(ts.fake, func() uint64 { return ts.fake.token })
	ts.Drain(0)
	for want := uint64(1); want <= all; want++ {
		if got := c.next(); got.Token != want {
			t.Fatalf("token %d where %d was due", got.Token, want)
		}
	}
	<-ts.Done()
}

func TestDrainDoesNotWaitForAReaderThatDoesNotRead(t *testing.T) {
	ts := start(t, func(cfg *Config) {
		cfg.Limits.OutboundBytes = 64 << 20
		cfg.Limits.DrainFlush = time.Millisecond
	})
	c := ts.connect(t)
	c.flood(t, ts, 1)
	ts.Drain(0)
	<-ts.Done()
}

// Drain may be called again, and after the end.
func TestDrainTwice(t *testing.T) {
	ts := start(t, nil)
	ts.Drain(0)
	ts.Drain(0)
	<-ts.Done()
	ts.Drain(0)
	if err := ts.Do(t.Context(), func() {}); err != ErrEnded {
		t.Fatalf("got %v", err)
	}
}

func (d *fakeStore) holdUp() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hold = make(chan struct{})
}
