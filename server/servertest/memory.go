package servertest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/internal/bootstrap"
	"ticketing/internal/sleep"
	"ticketing/server"
)

// ClusterInMemory is Cluster for members with --memory and that --max-lease. It returns when the
// cluster grants locks, which like a real one takes about five seconds plus maxLease. So choose a short one.
func ClusterInMemory(t testing.TB, members int, maxLease time.Duration) *Servers {
	t.Helper()
	if maxLease <= 0 {
		t.Fatalf("servertest: a cluster in memory needs a positive maxLease, not %v", maxLease)
	}
	s := newCluster(t, members, func(addresses []string) (*Servers, error) {
		machines, err := bootstrap.ParseMachines(strings.Join(addresses, " "))
		if err != nil {
			return nil, err
		}
		s := &Servers{machines: machines, maxLease: maxLease}
		for _, m := range machines {
			s.addrs, s.httpAddrs = append(s.addrs, m.Client), append(s.httpAddrs, m.HTTP)
		}
		return s, s.found()
	})
	if err := s.awaitGrants(); err != nil {
		t.Fatalf("servertest: %v", err)
	}
	return s
}

// RestartAll stops all members of a cluster in memory at once, and starts them again, also those that
// StopLeader has stopped. That loses every lock. It returns when they have founded a new cluster, which then
// grants nothing for its first maxLease. It fails the test for servers that ClusterInMemory has not started.
func (s *Servers) RestartAll(t testing.TB) {
	t.Helper()
	if s.machines == nil {
		t.Fatalf("servertest: RestartAll is only for the servers of ClusterInMemory")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.stopAll(); err != nil {
		t.Fatalf("servertest: stop the members: %v", err)
	}
	if err := s.found(); err != nil {
		t.Fatalf("servertest: start the members again: %v", err)
	}
}

// found starts all members, and waits until they are ready. After an error, none runs.
func (s *Servers) found() error {
	var ended []<-chan struct{}
	for _, own := range s.machines {
		cfg := config()
		cfg.Memory, cfg.MaxLease, cfg.FS = true, s.maxLease, vfs.NewMem()
		cfg.Own, cfg.Addresses = own.Addresses, server.MemberAddresses(own.Addresses)
		m, err := server.StartInMemory(cfg, &bootstrap.Plan{Cluster: clusterName, Machines: s.machines, Own: own})
		if err != nil {
			return errors.Join(err, s.stopAll())
		}
		s.running, ended = append(s.running, &runningServer{m, cfg.Addresses}), append(ended, m.Done())
	}
	// A member opens its port for clients only once it is in a cluster, and ends if that fails.
	var failed error
	err := poll(func(ctx context.Context) error {
		for i, done := range ended {
			select {
			case <-done:
				failed = fmt.Errorf("node %d has ended", i+1)
				return nil
			default:
			}
		}
		return s.checkAllReady(ctx)
	})
	if err = errors.Join(err, failed); err != nil {
		return errors.Join(err, s.stopAll())
	}
	return nil
}

// awaitGrants waits for the end of the waiting period, which has begun.
func (s *Servers) awaitGrants() error {
	sleep.For(context.Background(), s.maxLease) // it may be longer than poll's patience
	return poll(func(ctx context.Context) error {
		for _, running := range s.running {
			if status, err := running.Status(ctx); err != nil || status.GrantsInS > 0 {
				return errors.Join(errors.New("the waiting period is not over"), err)
			}
		}
		return nil
	})
}
