package loop

import (
	"testing"
	"testing/synctest"
	"time"

	"ticketing/consensus"
	"ticketing/test/kit/require"
)

// docs/internals/SPEC.md D17: the loop sets its timer to exactly the time that the replica asks for,
// and the alarm alone starts a round. The clock is stopped, so it rings repeatedly.
func TestTimerIsSetToTheTimeThatTheSequencerAsksFor(t *testing.T) {
	now := BootClock()
	want := after(now, 20*time.Millisecond)
	ts := start(t, func(cfg *Config) { cfg.Clock = func() consensus.MonotonicTime { return now } })
	look(ts.fake, func() int { ts.fake.wake, ts.fake.flushed = want, nil; return 0 })
	ts.driver.request()
	require.Eventually(t, "the alarm starts rounds", func() bool {
		return look(ts.fake, func() int { return len(ts.fake.flushed) }) >= 10
	})
	require.Eventually(t, "the alarm is set to the wake time", func() bool {
		var at consensus.MonotonicTime
		return ts.Do(t.Context(), func() { at = ts.driver.timer.at }) == nil && at == want
	})
}

// A wake that is due already is a round at once; without one an idle server
// does nothing.
func TestIdleServerSleeps(t *testing.T) {
	ts := start(t, nil)
	require.Eventually(t, "there is no round for a while", func() bool {
		rounds := ts.metric("ticketd_rounds_total")
		<-time.After(50 * time.Millisecond)
		return ts.metric("ticketd_rounds_total") == rounds
	})
}

// A replica that wants one round after the other, as for a snapshot, does not
// keep the loop from its sockets.
func TestEndlessSequencerWorkBlocksNoClient(t *testing.T) {
	ts := start(t, nil)
	look(ts.fake, func() int { ts.fake.wake = 1; return 0 })
	ts.driver.request()
	c := ts.connect(t)
	for i := range 100 {
		if got := c.acquire(uint64(i), "k"); got.Owner != uint64(i) {
			t.Fatalf("got %+v", got)
		}
	}
	if n := look(ts.fake, func() int { return len(ts.fake.flushed) }); n < 100 {
		t.Fatalf("only %d rounds", n)
	}
	c.Close()
	require.Eventually(t, "the connection has ended", func() bool { return ts.gate.conns.Load() == 0 })
}

func TestWakeTimerKeepsTheEarliest(t *testing.T) {
	const now, ms, never = consensus.MonotonicTime(time.Hour), time.Millisecond, -time.Hour
	synctest.Test(t, func(t *testing.T) {
		rang := make(chan time.Time)
		a := newWakeTimer(func() { rang <- time.Now() })
		defer a.stop()
		for _, tc := range []struct {
			set  []time.Duration // from now
			want time.Duration
		}{
			{[]time.Duration{ms, 5 * ms}, ms},
			{[]time.Duration{5 * ms, ms}, ms},
			{[]time.Duration{2 * ms, never}, 2 * ms},
			{[]time.Duration{-time.Second}, 0},
			{[]time.Duration{time.Hour}, sleepMax},
		} {
			began := time.Now()
			for _, d := range tc.set {
				a.set(after(now, d), now)
			}
			if got := (<-rang).Sub(began); got != tc.want {
				t.Errorf("set to %v, it rang after %v, want %v", tc.set, got, tc.want)
			}
			a.ack()
		}
	})
}

func TestDeadlinesComeInOrder(t *testing.T) {
	var d deadlines
	var conns []*conn
	for i := range 100 {
		c := newConn(nil, nil)
		d.set(c, consensus.MonotonicTime(1+(i*37)%100))
		conns = append(conns, c)
	}
	for _, c := range conns[:50] {
		d.remove(c)
		d.remove(c) // harmless
	}
	for _, c := range conns[50:75] {
		d.set(c, c.due+200)
	}
	var last consensus.MonotonicTime
	for n := 0; ; n++ {
		c := d.first(1000)
		if c == nil {
			if n != 50 {
				t.Fatalf("%d deadlines came", n)
			}
			break
		}
		if c.due < last || c.due != d.next() {
			t.Fatalf("deadline %d after %d", c.due, last)
		}
		last = c.due
		d.remove(c)
	}
	if d.next() != 0 {
		t.Fatal("an empty list has a deadline")
	}
}
