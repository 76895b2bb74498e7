package jepsen

import (
	"context"
	"fmt"
	"sync"
	"time"

	"ticketing/jepsen/record"
)

// watch asks each node how it is, again and again, until ctx is done: who begins
// to lead, what its state is after how many entries, and whether it has ended
// by itself.
type watch struct {
	cluster  Cluster
	eventLog *eventLog
	reserved *nodeReservations
	memory   *memoryWatch // nil for a cluster on disk
	waits    *waitWatch   // nil for a cluster in memory
	asking   sync.WaitGroup

	mu      sync.Mutex
	ballots map[string]bool // under which a node was seen to lead
}

// begin watches the nodes up to highest. Those beyond the cluster's size are not expected to run
// until a change of the members starts them.
func (w *watch) begin(ctx context.Context, highest int) {
	w.reserved.take(numbers(w.cluster.Size()+1, highest))
	for n := 1; n <= highest; n++ {
		w.asking.Go(func() {
			every := time.NewTicker(watchInterval)
			defer every.Stop()
			for {
				select {
				case <-ctx.Done():
					return
				case <-every.C:
					w.look(ctx, n)
				}
			}
		})
	}
}

func (w *watch) look(ctx context.Context, n int) {
	if w.reserved.ended(n, func() bool { return w.cluster.Running(n) }) {
		w.eventLog.exit(n, "exited unexpectedly", w.cluster.Log(n))
		return
	}
	if n > w.cluster.Size() {
		return
	}
	asked, losses := w.eventLog.now(), w.eventLog.losses.Load()
	s, err := w.cluster.Status(ctx, n)
	if err != nil || w.eventLog.losses.Load() != losses {
		return // it is down, paused, cut off, or has just been started
	}
	clusterID := sayIf(losses > 0, "%d", losses+1) // after a loss, the entries and ballots repeat
	if w.memory != nil {
		clusterID = s.ClusterID
		w.memory.observe(n, asked, &s)
	}
	if w.waits != nil {
		w.waits.observe(n, losses, &s)
	}
	for _, d := range s.Digests {
		w.eventLog.digest(record.Digest{Node: n, Index: d.Index, Hash: d.Hash, Cluster: clusterID})
	}
	if s.Role == "leader" {
		w.leads(n, s.Ballot+sayIf(clusterID != "", " of cluster %s", clusterID))
	}
}

// leads notes a leader that was not seen under this ballot before.
func (w *watch) leads(n int, ballot string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ballots[ballot] {
		return
	}
	w.ballots[ballot] = true
	w.eventLog.leader.Store(int64(n))
	w.eventLog.note(record.LeaderKind, []int{n}, fmt.Sprintf("node %d is the leader with ballot %s", n, ballot))
}
