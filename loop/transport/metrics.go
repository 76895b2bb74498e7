package transport

import (
	"errors"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/proto/peer"
)

// peerMetrics measures the traffic between members.
type peerMetrics struct {
	connected   *metrics.Gauge // members that can be sent to
	incoming    *metrics.Gauge
	unsentBytes *metrics.Gauge

	dials          *metrics.Counter
	rejectedHere   *metrics.Counter
	rejectedThere  *metrics.Counter
	sent, received *metrics.Counter
	ignored        *metrics.Counter
	notConnected   *metrics.Counter
	backedUp       *metrics.Counter
	sentBytes      *metrics.Counter
	receivedBytes  *metrics.Counter
}

func newPeerMetrics(set *metrics.Set) *peerMetrics {
	return &peerMetrics{
		connected:     set.NewGauge("ticketd_peers_connected", nil),
		incoming:      set.NewGauge("ticketd_peer_incoming_connections", nil),
		unsentBytes:   set.NewGauge("ticketd_peer_unsent_bytes", nil),
		dials:         set.NewCounter("ticketd_peer_dials_total"),
		rejectedHere:  set.NewCounter(`ticketd_peer_refusals_total{by="this_node"}`),
		rejectedThere: set.NewCounter(`ticketd_peer_refusals_total{by="other_node"}`),
		sent:          set.NewCounter("ticketd_peer_sent_messages_total"),
		received:      set.NewCounter("ticketd_peer_received_messages_total"),
		ignored:       set.NewCounter(`ticketd_peer_dropped_messages_total{why="not_admitted"}`),
		notConnected:  set.NewCounter(`ticketd_peer_dropped_messages_total{why="not_connected"}`),
		backedUp:      set.NewCounter(`ticketd_peer_dropped_messages_total{why="backed_up"}`),
		sentBytes:     set.NewCounter("ticketd_peer_sent_bytes_total"),
		receivedBytes: set.NewCounter("ticketd_peer_received_bytes_total"),
	}
}

// countRejection counts err if it is a rejection. Any goroutine.
func (m *peerMetrics) countRejection(err error) {
	var r *peer.RejectedError
	switch {
	case !errors.As(err, &r):
	case r.ByRemote:
		m.rejectedThere.Inc()
	default:
		m.rejectedHere.Inc()
	}
}
