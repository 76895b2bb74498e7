package loop

import (
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/loop/internal/latency"
	"ticketing/node"
	"ticketing/node/edge"
)

// uptime is the cheapest clock there is. It stands still during a suspend, so it is only for
// metrics.
func uptime() time.Duration { return time.Since(processStart) }

// turnTiming times a frontend's turns, and samples the oldest request of a turn.
type turnTiming struct {
	began    time.Duration // 0 between turns
	requests latency.Sampler
}

// begin notes an event that leads to a turn.
func (t *turnTiming) begin() {
	if t.began == 0 {
		t.began = uptime()
	}
}

// end returns when the turn began.
func (t *turnTiming) end() (began time.Duration) {
	began, t.began = t.began, 0
	return began
}

// submitting is called before the edge's requests go to the sequencer.
func (t *turnTiming) submitting(e *edge.Edge) {
	if t.began == 0 || !t.requests.Due(t.began) {
		return
	}
	if probe, sent := e.Probe(); sent {
		t.requests.Begin(probe, t.began)
	}
}

// responded is called after the edge's answers have been written.
func (t *turnTiming) responded(e *edge.Edge) {
	if t.requests.Awaits(e.LastProbe()) {
		t.requests.End(e.LastProbe(), uptime())
	}
}

// roundsPerSample is a prime, so that sampling does not fall in sync with a cycle of rounds.
const roundsPerSample = 17

// sequencerMetrics measure the rounds. Only the goroutine that drives a round may use them.
type sequencerMetrics struct {
	self    consensus.NodeID
	commits latency.Sampler // by slot

	rounds, requests   *metrics.Counter
	roundRequests      *metrics.Histogram
	batches, durations *metrics.PrometheusHistogram
	began              time.Duration // 0 unless this round is sampled
}

func newSequencerMetrics(cfg *Config) sequencerMetrics {
	set, self := cfg.Metrics, consensus.NodeID(1)
	if cfg.Transport != nil {
		self = cfg.Transport.Self().Node
	}
	return sequencerMetrics{
		self:          self,
		commits:       latency.Sampler{Histogram: latency.NewHistogram(set, "ticketd_commit_duration_seconds")},
		rounds:        set.NewCounter("ticketd_rounds_total"),
		requests:      set.NewCounter("ticketd_requests_total"),
		roundRequests: set.NewHistogram("ticketd_round_requests"),
		batches:       set.NewPrometheusHistogramExt("ticketd_batch_requests", metrics.ExponentialBuckets(1, 2, 16)),
		durations:     latency.NewHistogram(set, "ticketd_round_duration_seconds"),
	}
}

func (m *sequencerMetrics) beginRound() {
	if m.rounds.Get()%roundsPerSample == 0 {
		m.began = uptime()
	}
	m.rounds.Inc()
}

func (m *sequencerMetrics) collected(requests uint64) {
	if requests == 0 {
		return
	}
	m.requests.Add(int(requests))
	m.roundRequests.Update(float64(requests))
	if m.began != 0 {
		m.batches.Update(float64(requests))
	}
}

func (m *sequencerMetrics) endRound() {
	if m.began != 0 {
		m.durations.Update((uptime() - m.began).Seconds())
		m.began = 0
	}
}

// timeCommits measures how long a leader's entries take to be chosen. An entry appears in
// out.Writes when it is proposed, and in out.Applied when a majority has it.
func (m *sequencerMetrics) timeCommits(out *node.Output, now time.Duration) {
	if out.Leader != m.self {
		m.commits.Abandon()
		return
	}
	for i := range out.Writes {
		if entries := out.Writes[i].Entries; len(entries) > 0 && m.commits.Due(now) {
			m.commits.Begin(uint64(entries[len(entries)-1].Slot), now)
		}
	}
	if n := len(out.Applied); n > 0 {
		m.commits.End(uint64(out.Applied[n-1].Slot), now)
	}
}

// diskMetrics belong to the goroutine that writes.
type diskMetrics struct {
	log          *slog.Logger
	writeSeconds *metrics.Histogram // the same as writes, in VictoriaMetrics' buckets

	writes, snapshots, snapshotSizes *metrics.PrometheusHistogram
	snapshotBegan                    time.Duration
}

func newDiskMetrics(cfg *Config) diskMetrics {
	set := cfg.Metrics
	return diskMetrics{
		log:           cfg.Log,
		writeSeconds:  set.NewHistogram("ticketd_write_seconds"),
		writes:        latency.NewHistogram(set, "ticketd_write_duration_seconds"),
		snapshots:     latency.NewHistogram(set, "ticketd_snapshot_duration_seconds"),
		snapshotSizes: set.NewPrometheusHistogramExt("ticketd_snapshot_size_bytes", metrics.ExponentialBuckets(4<<10, 4, 11)),
	}
}

// written records a successful write. A snapshot, this node's own or another member's,
// lasts from the write of its first chunk to the one that activates it.
func (m *diskMetrics) written(ws []consensus.Write, began, ended time.Duration) {
	m.writeSeconds.Update((ended - began).Seconds())
	m.writes.Update((ended - began).Seconds())
	for i := range ws {
		if c := ws[i].Chunk; c != nil && c.Index == 0 {
			m.snapshotBegan = began
		}
		if s := ws[i].Snapshot; s != nil {
			took := ended - m.snapshotBegan
			m.snapshots.Update(took.Seconds())
			m.snapshotSizes.Update(float64(s.Bytes))
			log := m.log.Info
			if s.Bytes < notableSnapshotBytes {
				log = m.log.Debug
			}
			log("saved snapshot", "slot", uint64(s.Slot), "bytes", s.Bytes, "took", took.Round(time.Microsecond).String())
		}
	}
}
