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
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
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

// checkRunWithFault brings the fault about when the first second has been written.
func checkRunWithFault(t *testing.T, fault leaderFault) {
	// Both the rest of the run and a lease outlast the change of leader by several seconds.
	const seconds, lease = 8, 6 * time.Second
	c := cluster.ForTest(t, cluster.Options{Dir: t.TempDir(), Nodes: 3})
	require.NoError(t, c.StartAll())
	require.NoError(t, c.AwaitSettled(t.Context()))
	stdout := &triggeringWriter{trigger: sync.OnceFunc(func() {
		leader, err := c.Leader(t.Context())
		require.NoError(t, err)
		require.NoError(t, fault(c, leader))
	})}
	var stderr bytes.Buffer
	args := fmt.Sprintf("--threads=1 --conns=4 --pipeline=4 --rate=100 --for=%ds --lease=%v --json --per-second=- --addr=%s",
		seconds, lease, strings.Join(c.Addrs(), ","))
	code := run(strings.Fields(args), stdout, &stderr)

	lines := strings.Split(strings.TrimSpace(stdout.String()), "\n")
	var r benchmarks.Result
	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &r))
	t.Logf("%v\n%s", r, &stderr)
	if code != exitFailure || len(lines) != seconds+1 || !strings.Contains(stderr.String(), "disrupted") {
		t.Fatalf("ended with %d: %s", code, stdout)
	}
	if r.Pairs+r.Errors != 100*seconds || r.Reconnects < 4 || r.Errors != r.Lost || r.Unreleased > 0 {
		t.Errorf("got %#v", r)
	}
	// A pair that fails with its connection may end in the middle of the pause. The first one that
	// does not fail waits to the end, but each of the failed ones puts it a step later in the schedule.
	if waited := r.LongestPause - float64(r.Lost)/r.Rate; r.Max < 0.9e6*waited {
		t.Errorf("a pair has waited for %v s, but the longest latency is %v µs", waited, r.Max)
	}
}

func TestARunThroughAChangeOfLeaderHasItsResultAndFails(t *testing.T) {
	for name, fault := range map[string]leaderFault{
		"hand-over": func(c *cluster.Cluster, leader int) error { return c.Lead(t.Context(), leader%3+1) },
		"kill":      (*cluster.Cluster).Kill,
		"freeze":    (*cluster.Cluster).Pause,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkRunWithFault(t, fault)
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
