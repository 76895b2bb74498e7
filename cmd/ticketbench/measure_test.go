package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"ticketing/benchmarks"
	"ticketing/internal/sleep"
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

// longestStall returns, once ctx has ended, the longest time for which the machine did not wake this goroutine.
func longestStall(ctx context.Context) (longest time.Duration) {
	for ctx.Err() == nil {
		began := time.Now()
		sleep.For(ctx, 10*time.Millisecond)
		longest = max(longest, time.Since(began))
	}
	return longest
}

// runWithFault brings the fault about when the first second has been written, and returns what is wrong with the
// outcome. A stall of the machine may be to blame, since it can end a lease, or delay the fault to the end of the run.
func runWithFault(t *testing.T, seconds int, fault leaderFault) (stalled bool, wrong error) {
	c := cluster.ForTest(t, cluster.Options{Dir: t.TempDir(), Nodes: 3})
	require.NoError(t, c.StartAll())
	require.NoError(t, c.AwaitSettled(t.Context()))
	stdout := &triggeringWriter{trigger: sync.OnceFunc(func() {
		leader, err := c.Leader(t.Context())
		require.NoError(t, err)
		require.NoError(t, fault(c, leader))
	})}
	var stderr bytes.Buffer
	lease := time.Duration(seconds) * time.Second / 2
	args := fmt.Sprintf("--threads=1 --conns=4 --pipeline=4 --rate=100 --for=%ds --lease=%v --json --per-second=- --addr=%s",
		seconds, lease, strings.Join(c.Addrs(), ","))

	running, end := context.WithCancel(t.Context())
	stall := make(chan time.Duration, 1)
	go func() { stall <- longestStall(running) }()
	code := run(strings.Fields(args), stdout, &stderr)
	end()
	stalled = <-stall > lease/4

	lines := strings.Split(strings.TrimSpace(stdout.String()), "\n")
	var r benchmarks.Result
	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &r))
	t.Logf("%v\n%s", r, &stderr)
	if code != exitFailure || len(lines) != seconds+1 || !strings.Contains(stderr.String(), "disrupted") {
		return stalled, fmt.Errorf("ended with %d: %s", code, stdout)
	}
	if r.Pairs+r.Errors != uint64(100*seconds) || r.Reconnects < 4 || r.Errors != r.Lost || r.Unreleased > 0 {
		return stalled, fmt.Errorf("got %#v", r)
	}
	// A pair that fails with its connection may end in the middle of the pause. The first one that
	// does not fail waits to the end, but each of the failed ones puts it a step later in the schedule.
	if waited := r.LongestPause - float64(r.Lost)/r.Rate; r.Max < 0.9e6*waited {
		return stalled, fmt.Errorf("a pair has waited for %v s, but the longest latency is %v µs", waited, r.Max)
	}
	return stalled, nil
}

func TestARunThroughAChangeOfLeaderHasItsResultAndFails(t *testing.T) {
	for name, fault := range map[string]leaderFault{
		"hand-over": func(c *cluster.Cluster, leader int) error { return c.Lead(t.Context(), leader%3+1) },
		"kill":      (*cluster.Cluster).Kill,
		"freeze":    (*cluster.Cluster).Pause,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seconds := 4; ; seconds *= 4 {
				stalled, wrong := runWithFault(t, seconds, fault)
				if wrong == nil {
					return
				}
				if !stalled || seconds >= 64 {
					t.Fatal(wrong)
				}
				t.Logf("repeating for longer, because the machine stalled: %v", wrong)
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
