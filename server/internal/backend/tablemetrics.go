package backend

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/lock"
	"ticketing/node"
)

// tableMetrics is a copy of the lock table's statistics.
type tableMetrics struct {
	lock.Stats
	detached int
}

func readTableMetrics(n *node.Node) tableMetrics {
	return tableMetrics{Stats: n.Table().Stats(), detached: n.Table().Detached()}
}

// oldestLocks finds the age of each name's oldest lock, in short visits to the loop. It walks the
// locks from the oldest on, until it has met every name that held one when it began.
type oldestLocks struct {
	scan      *lock.Scan
	lastToken uint64
	unmet     map[string]bool      // nil before the first visit
	ages      map[string]lock.Time // 0 for a name whose holders are all done
}

func (o *oldestLocks) visit(n *node.Node) {
	table := n.Table()
	if o.unmet == nil {
		o.lastToken, o.unmet = table.LastToken(), map[string]bool{}
		table.UsageByName(func(name string, u lock.Usage) {
			if o.ages[name] = 0; u.Holds > 0 {
				o.unmet[name] = true
			}
		})
	}
	atEnd := table.Step(o.scan, visitLocks, func(h *lock.LockInfo) bool {
		if h.Token > o.lastToken {
			clear(o.unmet)
		}
		if o.unmet[h.SecretName] && !h.Done { // a holder that is done is not stuck, so it must not set off the alert
			o.ages[h.SecretName] = n.LogTime() - h.Granted
			delete(o.unmet, h.SecretName)
		}
		return len(o.unmet) > 0
	})
	if atEnd {
		clear(o.unmet)
	}
}

// writeOldestLocks is for the node that serves. One that is cut off would go on reporting a lock that has ended.
func (b *Backend) writeOldestLocks(ctx context.Context, w io.Writer) {
	o := oldestLocks{scan: lock.NewScan(0, ""), ages: map[string]lock.Time{}}
	defer b.later(o.scan.Close)
	for o.unmet == nil || len(o.unmet) > 0 {
		if b.inSlice(ctx, o.visit) != nil {
			return
		}
	}
	if len(o.ages) == 0 {
		o.ages[""] = 0 // so that an idle server reports 0
	}
	for _, name := range slices.Sorted(maps.Keys(o.ages)) {
		metrics.WriteGaugeFloat64(w, fmt.Sprintf("ticketd_oldest_lock_age_seconds{name=%q}", name), seconds(o.ages[name]))
	}
}

func (m *tableMetrics) write(w io.Writer) {
	writeHistogram(w, "ticketd_lock_wait_seconds", &m.Waited)
	writeHistogram(w, "ticketd_lock_hold_seconds", &m.Held)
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
