package benchmarks

import (
	"errors"
	"testing"
	"time"

	"ticketing/test/kit/cluster"
)

// Half of the pairs want a held key and time out, at ticketd only after their full wait.
// The others are served.
func TestALoadHalfOfWhichTimesOut(t *testing.T) {
	onAllServers(t, func(t *testing.T, s serving) {
		cfg := Config{Target: s.target, Addrs: []string{s.addr}, Conns: 4, Pipeline: 50, Hold: TimeoutKeys}
		if r, err := Run(t.Context(), cfg); err != nil || r.Pairs != TimeoutKeys {
			t.Fatalf("%+v, error %v", r, err)
		}
		// At a fixed rate every pair counts, however slow the machine is.
		cfg.Hold, cfg.For, cfg.TimeoutPercent, cfg.Rate = 0, 20*time.Millisecond, 50, 10_000
		r, err := Run(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		checkResult(t, cfg, r)
		if r.Retries != 0 || r.Pairs+r.TimedOut != 200 || r.TimedOut < 50 || r.TimedOut > 150 {
			t.Errorf("got %+v", r)
		}
		if s.target != "ticketd" {
			return
		}
		cfg.TimeoutPercent, cfg.TimeoutWait, cfg.For, cfg.Rate = 100, time.Second, 100*time.Millisecond, 200
		if r, err = Run(t.Context(), cfg); err != nil || r.Errors != 0 || r.Pairs != 0 || r.TimedOut != 20 || r.LateP99 <= 0 {
			t.Errorf("got %+v, error %v", r, err)
		}
	})
}

// Without held keys nothing would time out, and the result would mislead.
func TestTimeoutsRequireHeldKeys(t *testing.T) {
	s := cluster.Serve(t, "--memory")
	_, err := Run(t.Context(), Config{Target: "ticketd", Addrs: []string{s.Addr}, Conns: 1, Pipeline: 1, For: time.Minute, TimeoutPercent: 100})
	if !errors.Is(err, errNotHeld) {
		t.Errorf("error %v", err)
	}
}

// The connections are open during the callback, and closed afterwards.
func TestIdleConnections(t *testing.T) {
	s := cluster.Serve(t, "--memory", "--max-conns=50")
	looked := false
	err := Idle(t.Context(), Config{Target: "ticketd", Addrs: []string{s.Addr}, Conns: 40}, func() error {
		looked = true
		if err := Idle(t.Context(), Config{Target: "ticketd", Addrs: []string{s.Addr}, Conns: 40}, func() error { return nil }); err == nil {
			t.Error("80 connections at a server that takes 50")
		}
		return nil
	})
	if err != nil || !looked {
		t.Errorf("looked: %v, error %v", looked, err)
	}
	if err := Idle(t.Context(), Config{Target: "ticketd", Addrs: []string{s.Addr}, Conns: connsMax + 1}, nil); err == nil {
		t.Error("too many connections pass")
	}
}
