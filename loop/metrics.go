package loop

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/loop/internal/latency"
	"ticketing/proto"
)

// loopMetrics are shared by all goroutines, so they are fed once for a turn, a round
// or a write, never for each request.
type loopMetrics struct {
	set *metrics.Set

	connsTotal        *metrics.Counter
	handshakeFailures *metrics.Counter
	handshakeTimeouts *metrics.Counter
	tlsFailures       *metrics.Counter
	badFrames         *metrics.Counter
	drops             *metrics.Counter
	receivedBytes     *metrics.Counter
	sentBytes         *metrics.Counter
	requestSeconds    *metrics.PrometheusHistogram

	sequencer sequencerMetrics
	disk      diskMetrics
}

func newLoopMetrics(set *metrics.Set, s *Server) *loopMetrics {
	set.NewGauge("ticketd_connections", func() float64 { return float64(s.gate.conns.Load()) })
	set.NewGauge("ticketd_connections_max", func() float64 { return float64(s.cfg.MaxConns) })
	return &loopMetrics{
		set:               set,
		connsTotal:        set.NewCounter("ticketd_connections_total"),
		handshakeFailures: set.NewCounter(`ticketd_handshake_failures_total{why="digest"}`),
		handshakeTimeouts: set.NewCounter(`ticketd_handshake_failures_total{why="timeout"}`),
		tlsFailures:       set.NewCounter(`ticketd_handshake_failures_total{why="tls"}`),
		badFrames:         set.NewCounter("ticketd_bad_frames_total"),
		drops:             set.NewCounter("ticketd_connections_dropped_total"),
		receivedBytes:     set.NewCounter("ticketd_received_bytes_total"),
		sentBytes:         set.NewCounter("ticketd_sent_bytes_total"),
		requestSeconds:    latency.NewHistogram(set, "ticketd_request_duration_seconds"),
		sequencer:         newSequencerMetrics(&s.cfg),
		disk:              newDiskMetrics(&s.cfg),
	}
}

// rejected counts a connection that was not accepted. Any goroutine.
func (m *loopMetrics) rejected(why proto.Reason) {
	m.set.GetOrCreateCounter(fmt.Sprintf("ticketd_connections_turned_away_total{why=%q}", why)).Inc()
}

func (m *loopMetrics) traffic(received, sent int) {
	if received > 0 {
		m.receivedBytes.Add(received)
	}
	if sent > 0 {
		m.sentBytes.Add(sent)
	}
}

func (m *loopMetrics) loopBusy(loop int) *metrics.PrometheusHistogram {
	return latency.NewHistogram(m.set, fmt.Sprintf(`ticketd_loop_busy_seconds{loop="%d"}`, loop))
}
