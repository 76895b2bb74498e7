package jepsen

import (
	"context"
	"fmt"
	"sync"
	"time"

	"ticketing/internal/api"
	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
)

// waitWatch records the waiting periods of a cluster on disk. The checker decides whether the rules allow them.
// Any goroutine may use it.
type waitWatch struct {
	eventLog *eventLog
	period   time.Duration // see record.Run.WaitingPeriod

	mu      sync.Mutex
	losses  int64         // see eventLog.losses
	applied uint64        // the most that a leader has applied since the last loss
	wait    *record.Event // nil unless a period is running
}

// newWaitWatch takes the period from a member's settings.
func newWaitWatch(log *eventLog, s *api.Status) *waitWatch {
	grantAfter, _ := time.ParseDuration(s.Settings[api.SettingGrantAfter]) // without it, the checker allows no wait
	return &waitWatch{eventLog: log, period: max(grantAfter, time.Duration(s.MaxLeaseS*float64(time.Second)))}
}

// observe takes the status of node n after so many losses. Only the latest leader counts, because
// any other node may be in a period that is long over, or may not have heard of a new one.
func (w *waitWatch) observe(n int, losses int64, s *api.Status) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if losses > w.losses {
		w.losses, w.applied = losses, 0
	}
	if !serves(*s) || losses < w.losses || s.Applied < w.applied {
		return
	}
	w.applied = s.Applied
	switch {
	case s.GrantsInS > 0 && w.wait == nil:
		what := fmt.Sprintf("node %d began a waiting period %s", n, s.WaitReason.After())
		w.wait = &record.Event{From: w.eventLog.now(), Kind: record.WaitKind, Nodes: []int{n}, What: what}
		w.eventLog.logf("%s", what)
	case s.GrantsInS == 0 && w.wait != nil:
		w.eventLog.logf("the waiting period is over")
		w.end()
	}
}

// end holds mu, unless nothing else uses w any more.
func (w *waitWatch) end() {
	if w.wait != nil {
		w.wait.Until = w.eventLog.now()
		w.eventLog.write(*w.wait)
		w.wait = nil
	}
}

func (w *waitWatch) isOver() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wait == nil
}

// sitOutWait postpones a calm phase until the waiting period after an outage is over.
func (m *nemesis) sitOutWait(ctx context.Context) {
	if m.waits.isOver() {
		return
	}
	defer m.watchStalls(ctx)()
	m.awaitPromise(ctx, checker.WaitAfterOutage(m.waits.period)+calmSlack, m.waits.isOver)
}
