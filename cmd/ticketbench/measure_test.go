package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/cluster"
	"ticketing/test/require"
)

// triggeringWriter calls a function at its first write.
type triggeringWriter struct {
	bytes.Buffer
	trigger func()
}

func (w *triggeringWriter) Write(b []byte) (int, error) {
	w.trigger()
	return w.Buffer.Write(b)
}

// leaderFault makes a cluster change its leader.
type leaderFault func(c *cluster.Cluster, leader int) error

// faultyRun is what ticketbench has said about a run with a fault.
type faultyRun struct {
	code   int
	lines  []string // one for each second, and the result
	stderr string
	result benchmarks.Result
	// stalled means that the machine delayed the fault to the last second, or a pair beyond its lease.
	stalled bool
}

// runWithFault brings the fault about when the first second has been written.
func runWithFault(t *testing.T, seconds int, fault leaderFault) faultyRun {
	c := cluster.ForTest(t, cluster.Options{Dir: t.TempDir(), Nodes: 3})
	require.NoError(t, c.StartAll())
	require.NoError(t, c.AwaitSettled(t.Context()))
	length := time.Duration(seconds) * time.Second
	lease := length / 2
	began := time.Now()
	var faultAfter time.Duration
	stdout := &triggeringWriter{trigger: sync.OnceFunc(func() {
		leader, err := c.Leader(t.Context())
		require.NoError(t, err)
		require.NoError(t, fault(c, leader))
		faultAfter = time.Since(began)
	})}
	var stderr bytes.Buffer
	args := fmt.Sprintf("--threads=1 --conns=4 --pipeline=4 --rate=100 --for=%v --lease=%v --json --per-second=- --addr=%s",
		length, lease, strings.Join(c.Addrs(), ","))
	got := faultyRun{code: run(strings.Fields(args), stdout, &stderr)}
	got.lines = strings.Split(strings.TrimSpace(stdout.String()), "\n")
	got.stderr = stderr.String()
	require.NoError(t, json.Unmarshal([]byte(got.lines[len(got.lines)-1]), &got.result))
	got.stalled = faultAfter > length-time.Second || got.result.Max >= float64(lease.Microseconds())
	t.Logf("%v\n%s", got.result, got.stderr)
	return got
}

func TestARunThroughAChangeOfLeaderHasItsResultAndFails(t *testing.T) {
	for name, fault := range map[string]leaderFault{
		"hand-over": func(c *cluster.Cluster, leader int) error { return c.Lead(t.Context(), leader%3+1) },
		"kill":      (*cluster.Cluster).Kill,
		"freeze":    (*cluster.Cluster).Pause,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seconds := 4
			got := runWithFault(t, seconds, fault)
			for got.stalled && seconds < 64 {
				seconds *= 4
				got = runWithFault(t, seconds, fault)
			}
			if got.code != exitFailure || len(got.lines) != seconds+1 || !strings.Contains(got.stderr, "disrupted") {
				t.Errorf("ended with %d: %s", got.code, got.lines)
			}
			r := got.result
			if r.Pairs+r.Errors != uint64(100*seconds) || r.Reconnects < 4 || r.Errors != r.Lost || r.Unreleased > 0 {
				t.Errorf("got %#v", r)
			}
			// A pair that fails with its connection may end in the middle of the pause. The first one that
			// does not fail waits to the end, but each of the failed ones puts it a step later in the schedule.
			if waited := r.LongestPause - float64(r.Lost)/r.Rate; r.Max < 0.9e6*waited {
				t.Errorf("a pair has waited for %v s, but the longest latency is %v µs", waited, r.Max)
			}
		})
	}
}

func TestALongRunShowsItsProgress(t *testing.T) {
	var out bytes.Buffer
	p := progress{out: &out, length: 30 * time.Second}
	start := time.Now()
	for n := range 30 {
		second := benchmarks.Sum(nil)
		second.Start = start.Add(time.Duration(n) * time.Second)
		second.Length = time.Second
		second.Pairs = uint64(100 * (1 + n/10))
		second.Errors = uint64(n / 10)
		p.add(second)
	}
	want := "10s of 30s: 100 per second, 0 errors, p99 0 µs, max 0 µs\n20s of 30s: 200 per second, 10 errors, p99 0 µs, max 0 µs\n"
	if out.String() != want {
		t.Errorf("got\n%s", &out)
	}
}

func TestReplicasThatNobodyWaitsForGetOneWarning(t *testing.T) {
	for _, c := range []struct {
		replicas, wait string
		warnings       int
	}{{"2", "", 1}, {"2", "1", 0}, {"0", "", 0}, {"", "", 0}} {
		var stderr bytes.Buffer
		m := measurement{stderr: &stderr}
		for range 2 {
			m.warnOfReplicas(&benchmarks.Setup{
				Server: benchmarks.Server{Settings: map[string]string{"replicas": c.replicas}},
				Load:   map[string]string{"redis-wait": c.wait},
			})
		}
		if strings.Count(stderr.String(), "--redis-wait") != c.warnings {
			t.Errorf("%+v: got %q", c, &stderr)
		}
	}
}
