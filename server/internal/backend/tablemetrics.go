package backend

import (
	"fmt"
	"io"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/lock"
	"ticketing/node"
)

// tableMetrics is a copy of the lock table's statistics.
type tableMetrics struct {
	lock.Stats
	detached  int
	oldestAge lock.Time // of the locks that are held and not done; 0 if there are none
}

func readTableMetrics(n *node.Node) tableMetrics {
	m := tableMetrics{Stats: n.Table().Stats(), detached: n.Table().Detached()}
	// A holder that is done is not stuck, so it must not set off the alert for long holds. If there
	// are too many to pass over in one visit, the age of the last one stands in as an upper bound.
	left := visitLocks
	n.Table().List(func(h *lock.LockInfo) bool {
		if left--; h.Done && left > 0 {
			return true
		}
		m.oldestAge = n.LogTime() - h.Granted
		return false
	})
	return m
}

func (m *tableMetrics) write(w io.Writer, serving bool) {
	writeHistogram(w, "ticketd_lock_wait_seconds", &m.Waited)
	writeHistogram(w, "ticketd_lock_hold_seconds", &m.Held)
	if serving { // a member that is cut off would go on reporting a lock that has ended
		metrics.WriteGaugeFloat64(w, "ticketd_oldest_lock_age_seconds", seconds(m.oldestAge))
	}
	metrics.WriteGaugeUint64(w, "ticketd_detached_waiters", uint64(m.detached))
	metrics.WriteCounterUint64(w, "ticketd_places_kept_total", m.PositionsKept)
	metrics.WriteCounterUint64(w, "ticketd_places_resumed_total", m.PositionsResumed)
	metrics.WriteCounterUint64(w, "ticketd_places_given_up_total", m.PositionsGivenUp)
}

func writeHistogram(w io.Writer, name string, h *lock.Histogram) {
	total := uint64(0)
	for i, count := range h.Counts {
		bound := "+Inf"
		if i < len(lock.HistogramBounds) {
			bound = fmt.Sprint(seconds(lock.HistogramBounds[i]))
		}
		total += count
		fmt.Fprintf(w, "%s_bucket{le=%q} %d\n", name, bound, total)
	}
	fmt.Fprintf(w, "%s_sum %g\n%s_count %d\n", name, h.Seconds, name, total)
}
