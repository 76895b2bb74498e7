package loop

import (
	"fmt"
	"log/slog"
	"strconv"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// atLeast waits for a metric to reach a value.
func (ts *testServer) atLeast(t *testing.T, name string, want float64) {
	t.Helper()
	require.Eventually(t, fmt.Sprint(name, " reaches ", want), func() bool {
		got, err := strconv.ParseFloat(ts.metric(name), 64)
		return err == nil && got >= want
	})
}

func (ts *testServer) expectMetrics(t *testing.T, want map[string]string) {
	t.Helper()
	for name, value := range want {
		if got := ts.metric(name); got != value {
			t.Errorf("%s is %q, want %s", name, got, value)
		}
	}
}

// unstarted returns a configuration, and a view of its metrics and log.
func unstarted() (*Config, *testServer) {
	cfg, log := testConfig(nil), &logLines{}
	cfg.Log = slog.New(slog.NewTextHandler(log, nil))
	return &cfg, &testServer{set: cfg.Metrics, log: log}
}

func TestARequestIsTimedUntilItWaitsForItsKey(t *testing.T) {
	ts := start(t, func(cfg *Config) { cfg.IOLoops = 1 })
	ts.connect(t).write(acquire(1, "wait"))
	ts.atLeast(t, "ticketd_request_duration_seconds_count", 1)
	ts.atLeast(t, `ticketd_loop_busy_seconds_count{loop="0"}`, 1)
	ts.atLeast(t, "ticketd_round_duration_seconds_count", 1)
	ts.expectMetrics(t, map[string]string{"ticketd_request_duration_seconds_count": "1"})
}

func TestOnlyALeadersEntriesAreTimed(t *testing.T) {
	cfg, ts := unstarted()
	m := newSequencerMetrics(cfg)
	write := func(s consensus.Slot) []consensus.Write {
		return []consensus.Write{{Entries: []consensus.Entry{{Slot: s}}}}
	}
	for second, out := range []node.Output{
		{Leader: 1, Writes: write(1)},
		{Leader: 1, Writes: write(2)},
		{Leader: 1, Applied: []consensus.Chosen{{Slot: 1}}},
		{Leader: 2, Writes: write(3)},
		{Leader: 1, Applied: []consensus.Chosen{{Slot: 2}, {Slot: 3}}},
	} {
		m.timeCommits(&out, time.Duration(second)*time.Second)
	}
	ts.expectMetrics(t, map[string]string{"ticketd_commit_duration_seconds_count": "1", "ticketd_commit_duration_seconds_sum": "2"})
}

func TestASnapshotIsTimedFromItsFirstChunk(t *testing.T) {
	cfg, ts := unstarted()
	m := newDiskMetrics(cfg)
	for second, w := range []consensus.Write{
		{Chunk: &consensus.Chunk{Gen: 1}}, // abandoned
		{Chunk: &consensus.Chunk{Gen: 2}},
		{Chunk: &consensus.Chunk{Gen: 2, Index: 1}},
		{Snapshot: &consensus.SnapshotMeta{Gen: 2, Slot: 9, Bytes: 5_000_000}},
	} {
		began := time.Duration(second) * time.Second
		m.written([]consensus.Write{w}, began, began+time.Second/2)
	}
	ts.expectMetrics(t, map[string]string{
		"ticketd_snapshot_duration_seconds_count": "1",
		"ticketd_snapshot_duration_seconds_sum":   "2.5",
		"ticketd_snapshot_size_bytes_sum":         "5000000",
		"ticketd_write_duration_seconds_sum":      "2",
	})
	if !ts.log.has(`"saved snapshot" slot=9 bytes=5000000 took=2.5s`) {
		t.Errorf("logged: %s", ts.log.text())
	}
}

func TestASmallSnapshotIsCountedButNotLogged(t *testing.T) {
	cfg, ts := unstarted()
	m := newDiskMetrics(cfg)
	m.written([]consensus.Write{{Snapshot: &consensus.SnapshotMeta{Bytes: notableSnapshotBytes - 1}}}, 0, time.Second)
	ts.expectMetrics(t, map[string]string{"ticketd_snapshot_duration_seconds_count": "1"})
	if ts.log.has("snapshot") {
		t.Errorf("logged: %s", ts.log.text())
	}
}

// newDistantCluster has members that are 300 ms apart.
func newDistantCluster(t *testing.T, electionTimeout time.Duration, change func(*Config)) *cluster {
	c := &cluster{t: t, electionTimeout: electionTimeout, change: change}
	return c.startAll(300 * time.Millisecond)
}

func TestTheLogSaysThatRoundTripsAreTooLong(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	c := newDistantCluster(t, 500*time.Millisecond, func(*Config) {})
	require.Eventually(t, "a member says why no leader lasts", func() (said bool) {
		for _, p := range c.procs {
			said = said || p.log.has("round trips are too long for --election-timeout")
		}
		return said
	})
}

func TestTheLogSaysThatALinkIsTooSlowForTheHandshake(t *testing.T) {
	t.Parallel()
	c := newDistantCluster(t, 500*time.Millisecond, shortHandshake)
	require.Eventually(t, "it names the flag", func() bool { return c.procs[0].log.has("on a slow link, raise --election-timeout") })
}

// shortHandshake is too short for distant members, as the default is with TLS.
func shortHandshake(cfg *Config) { cfg.Limits.Peer.Handshake = time.Second }

func TestDistantMembersServeWithTheAdvisedTimeout(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	c := newDistantCluster(t, 3*time.Second, shortHandshake)
	var leader int
	require.Eventually(t, "a lock is granted", func() bool {
		leader = c.leader(-1)
		return c.procs[leader].connect(t).acquire(1, "k").Op == 'A'
	})
	p, peer := c.procs[leader], (leader+1)%3+1
	p.atLeast(t, "ticketd_request_duration_seconds_sum", 0.6)
	p.atLeast(t, "ticketd_commit_duration_seconds_sum", 0.6)
	p.atLeast(t, fmt.Sprintf(`ticketd_peer_round_trip_seconds_count{peer="%d"}`, peer), 1)
	p.expectMetrics(t, map[string]string{fmt.Sprintf(`ticketd_peer_round_trip_seconds_bucket{peer="%d",le="0.5"}`, peer): "0"})
}
