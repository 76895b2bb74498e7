package workload

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
	"ticketing/test/model/history"
)

// settledSince counts answers to requests that were sent after at.
func (c *ClientPool) settledSince(at int64) (n int) {
	c.recorder.mu.Lock()
	defer c.recorder.mu.Unlock()
	for _, o := range c.recorder.ops {
		if o.Call > at && o.Outcome != history.Unknown && o.Outcome != history.Moved {
			n++
		}
	}
	return n
}

// works waits until a pool has got so many answers from now on.
func works(t *testing.T, c *ClientPool, answers int) {
	t.Helper()
	from := c.now()
	require.Eventually(t, fmt.Sprintf("%d answers", answers), func() bool { return c.settledSince(from) >= answers })
}

func TestAServerThatIsKilledAndComesBack(t *testing.T) {
	t.Parallel()
	s, dir := &single{}, t.TempDir()
	kill := s.begin(t, "--data-dir", dir)
	c := begin(t, s, 12, Names...)
	for range 2 {
		works(t, c, 300)
		kill()
		kill = s.begin(t, "--data-dir", dir)
	}
	works(t, c, 300)
	wantUnknownAndExplained(t, c, true)
}

func TestALeaderThatIsKilledAndComesBack(t *testing.T) {
	t.Parallel()
	f := newTrio(t)
	c := begin(t, f, 12, Names...)
	for range 2 {
		works(t, c, 300)
		n := f.mustLead(t)
		if err := f.Kill(n); err != nil {
			t.Fatal(err)
		}
		works(t, c, 300)
		if err := f.Start(n); err != nil {
			t.Fatal(err)
		}
	}
	works(t, c, 300)
	wantUnknownAndExplained(t, c, false)
}

// wantUnknownAndExplained breaks off, and fails the test unless some requests had
// no answer before that, and servers may have answered so.
func wantUnknownAndExplained(t *testing.T, c *ClientPool, lazy bool) Result {
	t.Helper()
	r, unknown := breakOff(t, c)
	wantExplained(t, r, lazy, false)
	if unknown == 0 {
		t.Error("every request has its answer")
	}
	wantRetired(t, r)
	return r
}

// wantRetired: no client goes on under its number after a request whose outcome
// is unknown.
func wantRetired(t *testing.T, r Result) {
	t.Helper()
	given := map[int]int64{} // when, by client
	for i := range r.Ops {
		o := &r.Ops[i]
		if gaveUp, ok := given[o.Client]; ok && gaveUp < o.Call {
			t.Fatalf("client %d gave a request up at %d, and goes on: %v", o.Client, gaveUp, &o.Op)
		}
		if o.Outcome == history.Unknown {
			given[o.Client] = o.Return
		}
	}
}

func TestClientsKilledOneAfterTheOther(t *testing.T) {
	t.Parallel()
	f := newFake(t, 1)
	c := begin(t, f, 6, "handoff", "contend")
	for k := range len(c.clients) {
		works(t, c, 20)
		killed := 0
		require.Eventually(t, "a client is killed while it waits", func() bool {
			c.Kill(k)
			killed++
			return count(c.soFar().Ops, func(o *record.Op) bool {
				return o.Return != 0 && o.Outcome == history.Unknown && o.Owner>>32 == uint64(k+1)
			}) > 0
		})
	}
	works(t, c, 20)
	wantUnknownAndExplained(t, c, false)
	require.Eventually(t, "the server has seen as many resets as clients", f.look(func() bool {
		resets := 0
		for _, made := range f.made {
			if errors.Is(made.ended, syscall.ECONNRESET) {
				resets++
			}
		}
		return resets >= len(c.clients)
	}))
}

func TestABlackHoleNeitherReadsNorSendsNorHangsUp(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	f := newFake(t, 1)
	c := begin(t, f, 2, "soak")
	works(t, c, 20)
	f.muted(true)
	require.Eventually(t, "the server's answers are due", f.look(func() bool {
		for _, made := range f.made {
			if len(made.kept) == 0 || made.inflight > 0 {
				return false
			}
		}
		return true
	}))
	c.Blackhole(0, true)
	f.muted(false) // the answers are on their way

	blackholed := func(r Result, so func(o *record.Op) bool) int {
		return count(r.Ops, func(o *record.Op) bool { return o.Client == 1 && so(o) })
	}
	all := func(*record.Op) bool { return true }
	asked := blackholed(c.soFar(), all)
	require.Eventually(t, "the client has given up", func() bool {
		return blackholed(c.soFar(), func(o *record.Op) bool { return o.Return == 0 }) == 0
	})
	works(t, c, 100) // as another client sees it, some time passes
	r := c.soFar()
	if n := blackholed(r, all); n != asked || r.clients() != 2 {
		t.Errorf("%d requests from within a black hole; %d clients, want 2", n-asked, r.clients())
	}
	unknown := blackholed(r, outcome(history.Unknown))
	if unknown == 0 {
		t.Error("a client read answers in a black hole")
	}
	f.look(func() bool {
		if len(f.conns) != 2 || len(f.made) != 2 {
			t.Errorf("%d connections, %d open: want the two from before", len(f.made), len(f.conns))
		}
		return true
	})()
	c.Blackhole(0, false)
	require.Eventually(t, "it goes on as another client", func() bool { return c.soFar().clients() == 3 })
	r = finish(t, c)
	wantExplained(t, r, false, false)
	wantRetired(t, r)
	if got := count(r.Ops, outcome(history.Unknown)); got != unknown {
		t.Errorf("%d unknown outcomes in all, %d in the black hole", got, unknown)
	}
}

func TestABlackHoleThatEndsInTimeLosesNothing(t *testing.T) {
	t.Parallel()
	f := newFake(t, 1)
	c := begin(t, f, 2, "soak", "contend")
	for range 20 {
		works(t, c, 5)
		for k := range len(c.clients) {
			c.Blackhole(k, true)
			c.Blackhole(k, true)
		}
		for k := range len(c.clients) {
			c.Blackhole(k, false)
		}
	}
	r := finish(t, c)
	wantExplained(t, r, false, false)
	if n := count(r.Ops, outcome(history.Unknown)); n > 0 {
		t.Errorf("%d unknown outcomes", n)
	}
}

// A client that is killed in a black hole stays there.
func TestAClientKilledInABlackHole(t *testing.T) {
	t.Parallel()
	f := newFake(t, 1)
	c := begin(t, f, 1, "waits")
	works(t, c, 2)
	c.Blackhole(0, true)
	c.Kill(0)
	require.Eventually(t, "the server sees its end", f.look(func() bool { return len(f.conns) == 0 }))
	c.Blackhole(0, false)
	works(t, c, 1)
	r := wantUnknownAndExplained(t, c, false)
	if got := r.Ops[len(r.Ops)-1].Conn; got != 2 {
		t.Errorf("the last connection is number %d, want 2", got)
	}
}

func TestRedirectsAreFollowed(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	f := newFake(t, 3)
	c := begin(t, f, 20, "contend", "soak") // not all of them begin at the leader
	require.Eventually(t, "a client is redirected", func() bool { return count(c.soFar().Ops, outcome(history.Moved)) > 0 })
	works(t, c, 100)
	r := finish(t, c)
	wantExplained(t, r, false, true)
	for i := range r.Ops {
		if o := &r.Ops[i]; (o.Node == 1) == (o.Outcome == history.Moved) {
			t.Errorf("node %d, where 1 leads: %v", o.Node, &o.Op)
		}
	}
	if n := count(r.Ops, outcome(history.Unknown)); n > 0 {
		t.Errorf("%d unknown outcomes", n)
	}
}

func TestNewsOfALeaderAreFollowed(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	f := newFake(t, 3)
	c := begin(t, f, 1, "soak")
	heeded := 0
	turnedAway := func() int {
		return count(c.soFar().Ops, func(o *record.Op) bool {
			return o.Return != 0 && (o.Outcome == history.Moved || o.Outcome == history.Unknown)
		})
	}
	// A request that is on its way as the lead changes is rejected: on a busy
	// machine that may be so more often than not.
	const wanted, changes = 5, 50
	for i := 0; heeded < wanted && i < changes; i++ {
		works(t, c, 20)
		before := turnedAway()
		f.lead(2 + i%2)
		works(t, c, 20)
		if turnedAway() == before {
			heeded++
		}
	}
	wantExplained(t, finish(t, c), false, false)
	if heeded < wanted {
		t.Errorf("of %d changes the client took notice of %d", changes, heeded)
	}
}

// deaf is a cluster one node of which refuses connections, and another takes
// them and says nothing.
type deaf struct {
	*fake
	refusing, silent int
}

func (d deaf) Dial(ctx context.Context, n int) (net.Conn, error) {
	switch n {
	case d.refusing:
		return nil, syscall.ECONNREFUSED
	case d.silent:
		near, far := net.Pipe()
		context.AfterFunc(ctx, func() { far.Close() })
		return near, nil
	}
	return d.fake.Dial(ctx, n)
}

func TestNodesThatCannotBeTalkedToArePassedBy(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	f := newFake(t, 3)
	c := begin(t, deaf{f, 2, 3}, 6, "contend")
	require.Eventually(t, "all clients work", func() bool { return c.soFar().clients() == len(c.clients) })
	r := finish(t, c)
	wantExplained(t, r, false, true)
}

func TestAHangUpLeavesOutcomesUnknown(t *testing.T) {
	t.Parallel()
	f := newFake(t, 1)
	c := begin(t, f, 4, "waits")
	works(t, c, 2)
	f.disconnect()
	works(t, c, 2)
	wantUnknownAndExplained(t, c, false)
}

func TestStopWaitsForAnswersAndNoLongerThanItMay(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	f := newFake(t, 1)
	waiting := func(o *record.Op) bool { return o.Return == 0 && o.Wait > 0 }
	for _, patient := range []bool{true, false} {
		c := begin(t, f, 4, "waits")
		require.Eventually(t, "clients wait", func() bool { return count(c.soFar().Ops, waiting) > 2 })
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		if !patient {
			cancel()
		}
		called := c.now()
		r := c.Stop(ctx)
		cancel()
		unknown := count(r.Ops, outcome(history.Unknown))
		if patient != (unknown == 0) {
			t.Errorf("patient: %v, and %d unknown outcomes", patient, unknown)
		}
		for i := range r.Ops {
			if o := &r.Ops[i]; o.Return < o.Call {
				t.Errorf("no end: %v", &o.Op)
			}
		}
		// One that was about to be sent as Stop was called may have been.
		slack := int64(time.Second)
		if n := count(r.Ops, func(o *record.Op) bool { return o.Call > called+slack }); n > 0 {
			t.Errorf("%d requests were sent long after the end", n)
		}
	}
}
