package benchmarks

import (
	"slices"
	"sync"
	"testing"
	"time"

	"ticketing/proto"
)

// The pairs of several workers are evenly spread, and none is left out at the end.
func TestThePairsOfAnOpenLoopAreEvenlySpread(t *testing.T) {
	cfg := Config{Rate: 1000, For: 30 * time.Millisecond, Pipeline: 1}
	workers := []*worker{{}, {}, {}}
	cfg.paced(workers)
	var at []int64
	for _, w := range workers {
		for ; !w.pace.over(); w.pace.begun++ {
			at = append(at, w.pace.next())
		}
	}
	slices.Sort(at)
	if len(at) != 30 {
		t.Fatalf("%d pairs in 30 ms", len(at))
	}
	for i, ns := range at {
		if want := int64(i) * int64(time.Millisecond); ns < want-2 || ns > want+2 {
			t.Errorf("pair %d is to begin at %d ns", i, ns)
		}
	}
}

// The server stalls at the first acquire for twice the length of the run. Every
// scheduled pair must count its wait, although only one was in flight. A slow
// machine only makes the waits longer.
func TestAnOpenLoopCountsTheWaitOfPairsThatWereDue(t *testing.T) {
	const length = 100 * time.Millisecond
	var stall sync.Once
	addr := fakeTicketd(t, func(r *proto.Request) []byte {
		if r.Op == proto.OpAcquire {
			stall.Do(func() { time.Sleep(2 * length) })
		}
		return nil
	})
	r, err := Run(t.Context(), Config{Target: "ticketd", Addrs: []string{addr}, Conns: 1, Pipeline: 1, For: length, Rate: 1000})
	if err != nil || r.Errors != 0 || r.Pairs != 100 || r.Rate != 1000 || r.NoSlot < 99 || !r.RateMissed {
		t.Fatalf("%+v, error %v", r, err)
	}
	for _, point := range r.Curve {
		if least := float64(length.Microseconds()) * (0.98 + point[0]/100); point[1] < least {
			t.Errorf("p%v is %.0f µs: want at least %.0f", point[0], point[1], least)
		}
	}
}

// Pairs that never began are no errors, but their wait is in the latencies.
func TestWhatNeverBeganIsCounted(t *testing.T) {
	shortDrain(t)
	addr := silentTicketd(t)
	r, err := Run(t.Context(), Config{Target: "ticketd", Addrs: []string{addr}, Conns: 2, Pipeline: 3, For: 100 * time.Millisecond, Rate: 500})
	if err != nil || r.Errors != 6 || r.Skipped != 44 || !r.RateMissed || r.Unreleased != 6 || r.Pairs != 0 || r.PairsPerSec != 0 {
		t.Errorf("got %+v, error %v", r, err)
	}
	if least := r.Curve[0][1]; least < float64(drainTimeout/time.Microsecond)*0.999 {
		t.Errorf("one waited only %v µs", least)
	}
}

// Every kind of server sustains an open loop at a modest rate.
func TestAnOpenLoop(t *testing.T) {
	onAllServers(t, func(t *testing.T, s serving) {
		cfg := Config{Target: s.target, Addrs: []string{s.addr}, Conns: 5, Pipeline: 4, For: 40 * time.Millisecond, Rate: 2000}
		r, err := Run(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		checkResult(t, cfg, r)
		if r.Pairs != 80 {
			t.Errorf("%d pairs", r.Pairs)
		}
	})
}
