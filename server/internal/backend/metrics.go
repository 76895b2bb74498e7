package backend

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/internal/waitreason"
	"ticketing/lock"
	"ticketing/node"
	"ticketing/server/internal/families"
)

func writeNodeMetrics(w io.Writer, n *node.Status, now lock.Time) {
	c := &n.Counts
	for _, m := range []struct {
		name  string
		value uint64
	}{
		{"ticketd_grants_total", c.Grants},
		{"ticketd_timeouts_total", c.TimeOuts},
		{"ticketd_busy_total", c.Busy},
		{"ticketd_releases_total", c.Releases},
		{"ticketd_keeps_total", c.Keeps},
		{"ticketd_inspects_total", c.Inspects},
		{"ticketd_watches_total", c.Watches},
		{"ticketd_watches_refused_total", c.WatchesRefused},
		{"ticketd_not_held_total", c.NotHeld},
		{"ticketd_grants_given_back_total", c.GivenBack},
		{"ticketd_expires_total", c.Expires},
		{"ticketd_redirects_total", c.Redirects},
		{"ticketd_log_entries_total", c.Entries},
		{"ticketd_waits_total", n.Waits},
	} {
		metrics.WriteCounterUint64(w, m.name, m.value)
	}
	metrics.WriteGaugeUint64(w, "ticketd_keys", uint64(n.Keys))
	metrics.WriteGaugeUint64(w, "ticketd_reserved_keys", uint64(n.Reserved))
	metrics.WriteGaugeUint64(w, "ticketd_waiters", uint64(n.Waiters))
	metrics.WriteGaugeUint64(w, "ticketd_pending_bytes", uint64(n.PendingBytes))
	metrics.WriteGaugeUint64(w, "ticketd_last_token", n.LastToken)
	metrics.WriteGaugeFloat64(w, "ticketd_log_time_seconds", seconds(now))
	metrics.WriteGaugeUint64(w, "ticketd_log_commit_slot", uint64(n.Consensus.Commit))
	metrics.WriteGaugeUint64(w, "ticketd_log_applied_slot", uint64(n.Consensus.Applied))
	metrics.WriteGaugeUint64(w, "ticketd_log_last_slot", uint64(n.Consensus.Last))
}

// writeInfo says what this server is. It has no label "cluster", because users give that to their targets.
func writeInfo(w io.Writer, s *api.Status, id consensus.ClusterID) {
	if s.Cluster == "" {
		id = consensus.ClusterID{} // a standalone server is a cluster only inside
	}
	metrics.WriteGaugeUint64(w, fmt.Sprintf(`ticketd_info{cluster_name=%q,cluster_id=%q,version=%q}`, s.Cluster, showID(id), s.Version), 1)
}

func writeWaitingPeriod(w io.Writer, s *api.Status) {
	metrics.WriteGaugeFloat64(w, "ticketd_waiting_period_seconds", s.GrantsInS)
	for _, reason := range waitreason.All {
		writeFlag(w, fmt.Sprintf("ticketd_waiting_period_reason{reason=%q}", reason), reason == s.WaitReason)
	}
}

// writeClusterMetrics writes the metrics that only cluster members have.
func writeClusterMetrics(w io.Writer, n *node.Status, s *api.Status) {
	metrics.WriteGaugeUint64(w, "ticketd_cluster_faults", uint64(len(api.Assess(s).Faults)))
	writeMemberMetrics(w, s)
	metrics.WriteGaugeUint64(w, "ticketd_ballot_round", n.Consensus.Ballot.Round)
	metrics.WriteGaugeUint64(w, "ticketd_leader_node", uint64(n.Consensus.Leader))
	metrics.WriteCounterUint64(w, "ticketd_reigns_total", n.Counts.Terms)
	metrics.WriteCounterUint64(w, "ticketd_leader_changes_total", n.Counts.LeaderChanges)
	for role := consensus.RoleFollower; role <= consensus.RoleLearner; role++ {
		writeFlag(w, `ticketd_role{role="`+role.String()+`"}`, n.Consensus.Role == role)
	}
}

// writeMemberMetrics describes the list in force, as this node sees it.
func writeMemberMetrics(w io.Writer, s *api.Status) {
	kinds, unanswered := map[string]uint64{}, uint64(0)
	for _, m := range s.Members {
		kinds[m.Kind]++
		if m.Node != s.Node && m.Unanswered() {
			unanswered++
		}
		if !m.IsVoter() && m.Lag != nil {
			metrics.WriteGaugeUint64(w, fmt.Sprintf(`ticketd_learner_lag_entries{node="%d"}`, m.Node), *m.Lag)
		}
	}
	for _, kind := range []string{api.KindVoter, api.KindLearner, api.KindSpare} {
		metrics.WriteGaugeUint64(w, `ticketd_members{kind="`+kind+`"}`, kinds[kind])
	}
	metrics.WriteGaugeUint64(w, "ticketd_unanswered_addresses", unanswered)
	metrics.WriteGaugeUint64(w, "ticketd_redirected_hosts", uint64(len(s.Redirected)))
	writeFlag(w, "ticketd_members_changing", s.Change != nil)
}

// writeFlag writes a gauge that is 1 or 0.
func writeFlag(w io.Writer, name string, set bool) {
	value := uint64(0)
	if set {
		value = 1
	}
	metrics.WriteGaugeUint64(w, name, value)
}

func writeStoreMetrics(w io.Writer, h *StoreHealth) {
	condition := h.Condition()
	writeFlag(w, "ticketd_disk_hung", condition == node.DiskHung)
	writeFlag(w, "ticketd_store_lost", condition == node.StoreLost)
	if condition != node.Healthy {
		return // Stats could block, and the failed scrape would hide the cause
	}
	f := h.store.Stats()
	metrics.WriteGaugeUint64(w, "ticketd_disk_free_bytes", f.FreeBytes)
	metrics.WriteGaugeUint64(w, "ticketd_disk_size_bytes", f.TotalBytes)
	metrics.WriteGaugeUint64(w, "ticketd_store_bytes", f.StoreBytes)
	metrics.WriteGaugeUint64(w, "ticketd_store_log_bytes", f.LogBytes)
	metrics.WriteGaugeUint64(w, "ticketd_store_buffer_bytes", f.BufferBytes)
	metrics.WriteCounterUint64(w, "ticketd_store_written_bytes_total", f.Written.Log+f.Written.Tables)
	metrics.WriteCounterUint64(w, `ticketd_disk_written_bytes_total{kind="log"}`, f.Written.Log)
	metrics.WriteCounterUint64(w, `ticketd_disk_written_bytes_total{kind="padding"}`, f.Written.Padding)
	metrics.WriteCounterUint64(w, `ticketd_disk_written_bytes_total{kind="prefill"}`, f.Written.Prefill)
	metrics.WriteCounterUint64(w, `ticketd_disk_written_bytes_total{kind="tables"}`, f.Written.Tables)
	metrics.WriteCounterUint64(w, "ticketd_store_flushes_total", f.Flushes)
	metrics.WriteCounterUint64(w, "ticketd_store_compactions_total", f.Compactions)
	metrics.WriteCounterUint64(w, "ticketd_store_stalls_total", f.Stalls)
}

// metrics writes the page of metrics.
func (b *Backend) metrics(ctx context.Context, w io.Writer) {
	var samples bytes.Buffer
	b.writeSamples(ctx, &samples)
	families.Describe(w, samples.Bytes())
}

// writeSamples writes all samples. The node's are missing if the event loop hangs, and most of
// the store's if the disk does.
func (b *Backend) writeSamples(ctx context.Context, w io.Writer) {
	b.cfg.Metrics.WritePrometheus(w)
	metrics.WriteCounterUint64(w, "ticketd_log_lines_dropped_total", b.cfg.Log.Dropped())
	if v, err := b.snapshot(ctx); err == nil {
		writeNodeMetrics(w, &v.node, v.now)
		v.table.write(w)
		b.writeUsageMetrics(ctx, w)
		status := b.describe(&v)
		writeInfo(w, &status, v.clusterID)
		writeWaitingPeriod(w, &status)
		if b.cfg.Member != nil {
			writeClusterMetrics(w, &v.node, &status)
		}
		if status.Memory != nil {
			writeMemoryMetrics(w, status.Memory)
		}
		b.writeLimitMetrics(ctx, w, status)
		if v.node.Serving {
			b.writeOldestLocks(ctx, w) // last, because it may use up the time
		}
	} else if b.cfg.Memory != nil { // an applicant has no node, and may have just lost its cluster
		writeMemoryMetrics(w, b.cfg.Memory.describe(new(api.Status)))
	}
	if store := b.store(); store != nil {
		writeStoreMetrics(w, store)
	}
	metrics.WriteProcessMetrics(w)
}
