package workload

import (
	"context"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"ticketing/jepsen/record"
	"ticketing/proto/wire3"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
	"ticketing/test/model/history"
)

// single is a lone ticketd, which may come back at another address.
type single struct {
	mu                sync.Mutex
	addr, addr3, http string
}

func (s *single) Size() int { return 1 }

func (s *single) Addr(int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addr
}

func (s *single) Dial(ctx context.Context, n int) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", s.Addr(n))
}

func (s *single) DialWire3(ctx context.Context, _ int) (net.Conn, error) {
	s.mu.Lock()
	addr := s.addr3
	s.mu.Unlock()
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

func (s *single) dialHTTP(ctx context.Context, _ int) (net.Conn, error) {
	s.mu.Lock()
	addr := s.http
	s.mu.Unlock()
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func (s *single) fingerprint() string {
	f := wire3.SingleFingerprint()
	return hex.EncodeToString(f[:])
}

// begin starts a server; the function that it returns kills it.
func (s *single) begin(t *testing.T, args ...string) (kill func()) {
	t.Helper()
	p := cluster.Serve(t, append(args, "--listen3=127.0.0.1:0")...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addr, s.addr3, s.http = p.Addr, p.Wire3, p.HTTP
	return func() {
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
	}
}

// trio is a cluster of three processes.
type trio struct {
	*cluster.Cluster
	shown string
}

func (c trio) Addr(n int) string { return c.Addrs()[n-1] }

func (c trio) dialHTTP(ctx context.Context, n int) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", c.HTTP(n))
}

func (c trio) fingerprint() string { return c.shown }

func newTrio(t *testing.T) trio {
	t.Helper()
	f := cluster.ForTest(t, cluster.Options{Nodes: 3, Wire3: true})
	if err := f.StartAll(); err != nil {
		t.Fatal(err)
	}
	c := trio{Cluster: f}
	require.Eventually(t, "a node shows its fingerprint", func() bool {
		s, err := f.Status(t.Context(), c.mustLead(t))
		c.shown = s.Fingerprint
		return err == nil
	})
	return c
}

func (c trio) mustLead(t *testing.T) int {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	n, err := c.Leader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// shown is what a workload must show, to be worth anything.
type shown struct {
	what  string
	least int
	of    func(r *Result) int
}

// purposes are what each workload is for.
var purposes = map[string][]shown{
	"contend": {
		{"grants", 100, answered("contend", history.Granted)},
		{"time-outs", 2, answered("contend", history.TimedOut)},
		{"releases", 100, answered("contend", history.Released)},
		{"refused tokens", 10, answered("contend", history.NotHeld)},
		{"renewals", 10, answered("contend", history.Kept)},
		{"queued grants", 10, queuedGrants("contend")},
	},
	Sharing: {
		{"releases with a delay", 2, releasedLater(Sharing)},
		{"withdrawals", 5, answered(Sharing, history.Withdrawn)},
		{"renewals", 5, answered(Sharing, history.Kept)},
		{"grants beside another holder", 5, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.Place != nil && *o.Place > 0 })
		}},
		{"shared key sets", 2, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.Set != nil && !o.Exclusive() && o.Outcome == history.Granted })
		}},
	},
	Inspect: {
		{"inspections of held keys", 10, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.Outcome == history.Inspected && o.Holders == 1 })
		}},
	},
	Pools: {
		{"grants of some devices", 20, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.Workload == Pools && o.Got != nil && len(o.Got) < len(o.Set) })
		}},
		{"grants with a stamp", 5, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.Outcome == history.Granted && o.Stamp != 0 })
		}},
		{"releases", 20, answered(Pools, history.Released)},
	},
	HolderIDs: {
		{"holders that entered again", 5, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.Outcome == history.Granted && o.Pinned })
		}},
		{"renewals by ID", 2, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.ByID() && o.Outcome == history.Kept })
		}},
		{"releases by ID", 10, answered(HolderIDs, history.Found)},
		{"superseded waiters", 2, answered(HolderIDs, history.Superseded)},
	},
	"waits": {
		{"grants", 2, answered("waits", history.Granted)},
		{"waits that timed out", 4, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.Workload == "waits" && o.Wait > 0 && o.Outcome == history.TimedOut })
		}},
	},
	"short-leases": {
		{"expiries", 3, expiries},
		{"holders that came too late", 2, answered("short-leases", history.NotHeld)},
		{"renewals", 1, answered("short-leases", history.Kept)},
	},
	"register": {
		{"reads", 20, facts(record.FactRead)},
		{"writes", 20, facts(record.FactWritten)},
		{"refusals", 1, facts(record.FactRefused)},
	},
	"handoff": {
		{"queued grants", 20, queuedGrants("handoff")},
		{"barriers", 20, answered("handoff", history.NotHeld)},
	},
	"sets": {
		{"sets granted", 20, setsThat(history.Granted)},
		{"sets released", 20, setsThat(history.Released)},
		{"sets of which one key can't be released", 3, answered("sets", history.Mismatched)},
		{"single keys granted", 10, func(r *Result) int { return answered("sets", history.Granted)(r) - setsThat(history.Granted)(r) }},
	},
	HTTP: {
		{"grants over HTTP", 10, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.HTTP && o.Outcome == history.Granted })
		}},
		{"grants over a connection", 2, func(r *Result) int {
			return count(r.Ops, func(o *record.Op) bool { return o.Workload == HTTP && !o.HTTP && o.Outcome == history.Granted })
		}},
		{"releases with a delay", 1, releasedLater(HTTP)},
		{"renewals", 2, answered(HTTP, history.Kept)},
	},
	"soak": {
		{"releases", 300, answered("soak", history.Released)},
		{"pipelined requests", 200, pipelined},
	},
}

func answered(workload string, want history.Outcome) func(r *Result) int {
	return func(r *Result) int {
		return count(r.Ops, func(o *record.Op) bool { return o.Workload == workload && o.Return != 0 && o.Outcome == want })
	}
}

func releasedLater(workload string) func(r *Result) int {
	return func(r *Result) int {
		return count(r.Ops, func(o *record.Op) bool {
			return o.Workload == workload && o.DelayMillis != 0 && o.Outcome == history.Released
		})
	}
}

func setsThat(want history.Outcome) func(r *Result) int {
	return func(r *Result) int {
		return count(r.Ops, func(o *record.Op) bool { return o.Workload == "sets" && o.Set != nil && o.Outcome == want })
	}
}

func facts(kind string) func(r *Result) int {
	return func(r *Result) int {
		n := 0
		for _, f := range r.Facts {
			if f.Kind == kind {
				n++
			}
		}
		return n
	}
}

// queuedGrants are those that came after the answer to something that was sent
// behind them on the same connection, or, failing that, after the release of the
// grant before by another connection.
func queuedGrants(workload string) func(r *Result) int {
	return func(r *Result) int {
		n := 0
		releases := map[string][]*record.Op{} // by key
		for i := range r.Ops {
			if o := &r.Ops[i]; o.Workload == workload && o.Kind == history.Release && o.Outcome == history.Released {
				releases[o.Key] = append(releases[o.Key], o)
			}
		}
		for i := range r.Ops {
			o := &r.Ops[i]
			if o.Workload == workload && o.Kind == history.Acquire && o.Outcome == history.Granted &&
				slices.ContainsFunc(releases[o.Key], func(f *record.Op) bool { return o.Call < f.Call && f.Call < o.Return && f.Conn != o.Conn }) {
				n++
			}
		}
		return n
	}
}

// expiries are grants of short leases on keys that were granted before and not
// released.
func expiries(r *Result) int {
	grants := map[string]int{}
	for i := range r.Ops {
		switch o := &r.Ops[i]; {
		case o.Workload != "short-leases" || o.Return == 0:
		case o.Outcome == history.Granted:
			grants[o.Key]++
		case o.Outcome == history.Released:
			grants[o.Key]--
		}
	}
	n := 0
	for _, g := range grants {
		n += max(0, g-1)
	}
	return n
}

// pipelined are requests of soak that were sent while the one before on the same
// connection was open.
func pipelined(r *Result) int {
	n := 0
	before := map[int]*record.Op{} // by connection
	for i := range r.Ops {
		o := &r.Ops[i]
		if o.Workload != "soak" {
			continue
		}
		if b := before[o.Conn]; b != nil && o.Call < b.Return {
			n++
		}
		before[o.Conn] = o
	}
	return n
}

// missing is what a history does not show yet.
func missing(r *Result, names []string) (lacks []string) {
	for _, name := range names {
		for _, s := range purposes[name] {
			if n := s.of(r); n < s.least {
				lacks = append(lacks, fmt.Sprintf("%s: %d %s, want %d", name, n, s.what, s.least))
			}
		}
	}
	return lacks
}

// showsAll lets a pool work until every workload has shown what it is for.
func showsAll(t *testing.T, c *ClientPool) Result {
	t.Helper()
	var lacks []string
	for end := time.Now().Add(patience); ; <-time.After(250 * time.Millisecond) {
		r := c.soFar()
		if lacks = missing(&r, Names); len(lacks) == 0 {
			return finish(t, c)
		}
		if time.Now().After(end) {
			t.Fatalf("after %v the history lacks %q", patience, lacks)
		}
	}
}

func TestAHealthyServerIsExplainedAndEveryWorkloadShowsItsPurpose(t *testing.T) {
	t.Parallel()
	s := &single{}
	s.begin(t, "--memory")
	c := begin(t, s, 28, Names...)
	r := showsAll(t, c)
	report(t, r)
	wantExplained(t, r, true, true)
	// A busy machine may be slower than the least patient.
	if n := count(r.Ops, outcome(history.Unknown)); n > len(r.Ops)/100 {
		t.Errorf("%d of %d requests without an answer from a server that nobody disturbed", n, len(r.Ops))
	}
}

func TestAHealthyClusterIsExplainedAndEveryWorkloadShowsItsPurpose(t *testing.T) {
	t.Parallel()
	c := begin(t, newTrio(t), 28, Names...)
	r := showsAll(t, c)
	report(t, r)
	wantExplained(t, r, false, true)
	if n := count(r.Ops, outcome(history.Moved)); n == 0 {
		t.Error("28 clients, and none of them came to a node that does not lead")
	}
}

// report logs what a run was worth.
func report(t *testing.T, r Result) {
	perSecond := float64(len(r.Ops)) / (float64(r.Ops[len(r.Ops)-1].Call-r.Ops[0].Call) / 1e9)
	t.Logf("%d requests, %.0f a second", len(r.Ops), perSecond)
	for _, name := range Names {
		for _, s := range purposes[name] {
			t.Logf("%s: %d %s", name, s.of(&r), s.what)
		}
	}
}
