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

// visitGrantTimes is how many grants one visit of oldestLocks looks at: a few tenths of a millisecond.
const visitGrantTimes = 16 << 10

// oldestLocks finds the age of each name's oldest lock, in short visits to the loop. A holder that is done
// is not stuck, so it does not count, and cannot set off the alert.
type oldestLocks struct {
	ages  map[string]lock.Time // 0 for a name whose holders are all done; nil before the first visit
	unmet map[string]bool      // the names that the first visit has left open
	next  int
	done  bool
}

// visit begins with the oldest locks, which usually settle every name. But a name's oldest lock may be younger than a
// million others, and listing those would cost each scrape too much. So the later visits compare only the grants' times.
func (o *oldestLocks) visit(n *node.Node) {
	table, now := n.Table(), n.LogTime()
	if o.ages == nil {
		o.begin(table, now)
		return
	}
	o.next = table.EachGrantTime(o.next, visitGrantTimes, func(name string, granted lock.Time) {
		if o.unmet[name] {
			o.ages[name] = max(o.ages[name], now-granted)
		}
	})
	o.done = o.next == 0
}

func (o *oldestLocks) begin(table node.TableReader, now lock.Time) {
	o.ages, o.unmet = map[string]lock.Time{}, map[string]bool{}
	table.UsageByName(func(name string, u lock.Usage) {
		if o.ages[name] = 0; u.Holds > 0 {
			o.unmet[name] = true
		}
	})
	left := visitLocks
	table.List(func(h *lock.LockInfo) bool {
		if o.unmet[h.SecretName] && !h.Done {
			o.ages[h.SecretName] = now - h.Granted
			delete(o.unmet, h.SecretName)
		}
		left--
		return left > 0 && len(o.unmet) > 0
	})
	o.done = left > 0 || len(o.unmet) == 0
}

// writeOldestLocks is for the node that serves. One that is cut off would go on reporting a lock that has ended.
func (b *Backend) writeOldestLocks(ctx context.Context, w io.Writer) {
	var o oldestLocks
	for !o.done {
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
