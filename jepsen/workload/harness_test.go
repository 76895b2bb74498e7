package workload

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	lockclient "ticketing/client"
	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
	"ticketing/test/kit/need"
	"ticketing/test/model/history"
)

func TestMain(m *testing.M) {
	// A server in these tests stalls only if the machine does.
	answerTime = span{6 * time.Second, 6 * time.Second}
	// The tests sit out waits and leases, and short ones show the same.
	waitsWait, registerLease, shortLease = secondsSpan{2, 2}, secondsSpan{1, 1}, secondsSpan{1, 1}
	contendLease, httpLease = secondsSpan{2, 2}, secondsSpan{4, 4}
	goleak.VerifyTestMain(m, goleak.IgnoreCurrent())
}

// patience is how long a test waits for what should come soon.
const patience = 90 * time.Second

// testCluster is a test's Cluster, with its fingerprint for wire 3.
type testCluster interface {
	Cluster
	fingerprint() string
	dialHTTP(ctx context.Context, n int) (net.Conn, error)
}

// begin starts a pool; the end of the test makes sure that it has stopped.
func begin(t *testing.T, g testCluster, clients int, names ...string) *ClientPool {
	t.Helper()
	c := Start(g, Options{Seed: need.Seed(t), Start: time.Now(), Names: names, Clients: clients, Fingerprint: g.fingerprint(), DialHTTP: g.dialHTTP})
	t.Cleanup(func() {
		c.stop()
		c.end()
		c.running.Wait()
	})
	return c
}

// finish stops a pool, with time for all that is under way.
func finish(t *testing.T, c *ClientPool) Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return c.Stop(ctx)
}

// breakOff stops a pool at once, and returns how many requests had been given up
// before that.
func breakOff(t *testing.T, c *ClientPool) (r Result, unknown int) {
	t.Helper()
	unknown = count(c.soFar().Ops, outcome(history.Unknown))
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return c.Stop(ctx), unknown
}

// soFar is a copy of what is in the recorder of a pool at work. Requests that are
// under way have no Return.
func (c *ClientPool) soFar() Result {
	c.recorder.mu.Lock()
	defer c.recorder.mu.Unlock()
	return Result{c.recorder.copyOps(), slices.Clone(c.recorder.facts), slices.Clone(c.recorder.unexpected)}
}

// clients is how many clients the history has.
func (r Result) clients() int {
	seen := map[int]bool{}
	for i := range r.Ops {
		seen[r.Ops[i].Client] = true
	}
	return len(seen)
}

// count is how many requests are so.
func count(ops []record.Op, so func(o *record.Op) bool) int {
	n := 0
	for i := range ops {
		if so(&ops[i]) {
			n++
		}
	}
	return n
}

func outcome(want history.Outcome) func(o *record.Op) bool {
	return func(o *record.Op) bool { return o.Return != 0 && o.Outcome == want }
}

// judge returns what the history says of the servers. calm: nothing disturbed
// them.
func judge(r Result, lazy, calm bool) history.Finding {
	rules := history.Rules{Drift: lockclient.DriftPPM * 1e-6, TakeOverExpired: lazy, Slack: answerTime.least, Search: patience}
	if calm {
		rules.Calm = []history.Interval{{From: 1, Until: history.Never}}
	}
	return history.Check(plain(r.Ops), rules)
}

func plain(ops []record.Op) []history.Op {
	var list []history.Op
	for i := range ops {
		list = append(list, ops[i].Op)
	}
	return list
}

// wantExplained fails the test unless servers may have answered so.
func wantExplained(t *testing.T, r Result, lazy, calm bool) {
	t.Helper()
	if f := judge(r, lazy, calm); f.Verdict != history.Explained {
		t.Errorf("%v, key %q: %s", f.Verdict, f.Key, f.Why)
	}
	if len(r.UnexpectedReplies) > 0 {
		t.Errorf("unexpected replies: %q", r.UnexpectedReplies)
	}
	verdicts, _ := checker.Judge(&record.Run{Ops: r.Ops, Facts: r.Facts}, checker.Options{Search: patience})
	for _, v := range verdicts {
		if v.Check == checker.Register && v.Result != record.OK {
			t.Errorf("registers: %s, %q", v.Result, v.Findings)
		}
	}
}
