package fleet

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/server/servertest"
	"ticketing/test/kit/need"
)

const size = 5

func start(t *testing.T, servers *servertest.Servers, cfg Config) *Fleet {
	t.Helper()
	cfg.Addrs, cfg.Lease = servers.Addrs(), 20*time.Second
	f, err := Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		probe, _ := client.New(cfg.Addrs)
		defer probe.Close()
		for _, h := range f.holders {
			if _, err := probe.TryAcquire(context.Background(), h.key); err != nil {
				t.Errorf("after the run: %v", err)
			}
		}
	})
	return f
}

func TestAChangeOfLeaderCostsDialsAndNoLock(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	servers := servertest.Cluster(t, 3)
	f := start(t, servers, Config{Clients: size})
	servers.StopLeader(t)
	if d, _ := f.Next(t.Context()); d.Clients != size || d.Lost != 0 || d.Stopped != 0 || d.Dials == 0 || !d.AllRenewed {
		t.Errorf("%+v", d)
	}
}

func TestALostLockIsCountedOnceAndTakenAgain(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	servers := servertest.Start(t)
	f := start(t, servers, Config{Clients: size})
	victim := f.holders[2]
	servers.ForceRelease(t, victim.key)
	if err := victim.lock.Load().Keep(t.Context()); !errors.Is(err, client.ErrLost) {
		t.Fatal(err)
	}
	if d, _ := f.Next(t.Context()); d.Lost != 1 || d.Stopped != 1 || !d.AllRenewed || victim.lock.Load().Err() != nil {
		t.Errorf("%+v", d)
	}
	for least, want := range map[time.Duration]int{0: 0, time.Hour: size - 1} {
		if lost, behind := f.Census(least); lost != 1 || behind != want {
			t.Errorf("%d lost, and %d have less than %v left", lost, behind, least)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if d, happened := f.Next(ended); happened {
		t.Errorf("in calm: %+v", d)
	}
}

func TestARunThatEndsDuringADisturbanceSaysSo(t *testing.T) {
	t.Parallel()
	f := start(t, servertest.Start(t), Config{Clients: size})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	f.began.Store(new(time.Now().Add(time.Hour))) // no renewal can have come after that
	if d, happened := f.Next(ended); !happened || d.AllRenewed || !strings.Contains(d.String(), "some had still not renewed") {
		t.Errorf("%+v", d)
	}
}

func TestATimeForConnectingLimitsTheFleet(t *testing.T) {
	t.Parallel()
	const many = 1_000_000
	if got := start(t, servertest.Start(t), Config{Clients: many, ConnectFor: time.Nanosecond}).Started.Clients; got < 1 || got == many {
		t.Errorf("%d clients", got)
	}
}

func TestASpreadFleetHasManyLeasesAroundTheGivenOne(t *testing.T) {
	cfg := Config{Lease: 30 * time.Second}
	if got := cfg.leaseOf(1); got != cfg.Lease {
		t.Errorf("a fleet that is not spread has a lease of %v", got)
	}
	cfg.SpreadOver = time.Second
	leases, sum := map[int64]bool{}, time.Duration(0)
	for n := range int64(1000) {
		leases[cfg.leaseOf(n).Milliseconds()] = true
		sum += cfg.leaseOf(n)
	}
	if mean := (sum / 1000).Round(10 * time.Millisecond); len(leases) != 1000 || mean != cfg.Lease {
		t.Errorf("%d different leases with a mean of %v", len(leases), mean)
	}
}
