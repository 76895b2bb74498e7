package memorycluster

import (
	"testing"
	"time"
)

// These test what the random runs are too short or too coarse to show.

func TestAFounderWithoutALeaderAppliesAgainLongBeforeALeaseIsOver(t *testing.T) {
	w := newWorld(1, 3)
	w.setMaxLease(time.Hour)
	a, b := w.hosts[0], w.hosts[1]
	w.startAll([]*host{a, b})
	w.await(grace, func() bool { return a.process.entering != nil })
	w.restart([]*host{b})
	if !w.await(grace, func() bool { return w.isReady(a) && w.isReady(b) }) {
		t.Errorf("no second founding: %q", w.trace)
	}
}

func TestGrantAfterCountsOnlyUntilAProcessHasSeenItPass(t *testing.T) {
	const maxLease, grantAfter = time.Second, 20 * time.Second
	w := newWorld(1, 3)
	w.addClients()
	w.setMaxLease(maxLease)
	w.hosts[2].grantAfter = grantAfter
	w.startAll(w.listed)
	if w.pass(grantAfter); w.servedFrom != 0 {
		t.Error("a grant within --grant-after")
	}
	w.expectService(grace)
	w.pass(time.Second)
	w.restart(w.hosts[:2])
	if w.expectService(maxLease + grace); w.err != nil {
		t.Error(w.err)
	}
}

func TestSafeguardsAllowForMonotonicClocksThatAreFast(t *testing.T) {
	w := newWorld(1, 3)
	w.setMaxLease(time.Hour)
	h := w.hosts[0]
	h.rate = 1 + drift
	w.start(h)
	p := h.process
	p.past.counter, p.past.countedAt = p.cfg.ClockSeed(), w.clock(h)
	w.now += 30 * 24 * time.Hour
	s := p.foundingSafeguards(w.clock(h))
	if seed := p.cfg.ClockSeed(); s.TokenFloor > seed {
		t.Errorf("after an idle month, tokens start %d above a clock that is right", s.TokenFloor-seed)
	}
	if lasts := trusted(s.WaitingPeriod); lasts < time.Hour {
		t.Errorf("the waiting period lasts only %v", lasts)
	}
}
