// Package servertest runs real lock servers inside a test's process, so that an
// application can be tested without a mock and without an installed ticketd.
//
//	servers := servertest.Start(t)
//	c, err := client.Dial(t.Context(), servers.Addrs())
//
// The servers listen on free ports of 127.0.0.1, require no secret, and keep their data in
// memory. Each call starts servers of its own, so tests may run in parallel. They stop when
// the test ends, and leave no goroutine behind. The network library gnet starts two idle
// goroutines as soon as it is imported, so a leak check needs goleak.IgnoreCurrent or the like.
//
// They use real sockets and the real clock, so they cannot run in a testing/synctest bubble.
// Like ticketd, this package builds only on Linux and macOS.
//
// Functions that take a testing.TB report a failure with its Fatalf. So call them from the
// goroutine that runs the test.
package servertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/internal/api"
	"ticketing/internal/bootstrap"
	"ticketing/internal/sleep"
	"ticketing/server"
)

const (
	// anyPort lets the system choose a free port.
	anyPort = "127.0.0.1:0"
	// patience bounds each wait for the servers. An election takes about a second, but the
	// machines that run tests are often overloaded.
	patience     = time.Minute
	pollInterval = 5 * time.Millisecond
)

// Servers is a standalone server or a cluster. It is safe for concurrent use.
type Servers struct {
	addrs, httpAddrs []string // of all servers, also of stopped ones
	staysOnVersion   bool     // one of them does, so the newest rules will not become active

	// These are set only for a cluster in memory.
	machines bootstrap.Machines
	maxLease time.Duration

	mu       sync.Mutex
	running  []*runningServer
	reserved reservedPorts // those of the stopped members
}

// runningServer is a server with the addresses that it listens on.
type runningServer struct {
	process
	at server.Addresses
}

// process is a server.Server or a server.MemoryMember.
type process interface {
	Status(context.Context) (api.Status, error)
	Stop() error
}

// Start starts a standalone server, and returns when it grants locks.
func Start(t testing.TB) *Servers {
	t.Helper()
	cfg := config()
	cfg.Memory = true
	cfg.Addresses = server.Addresses{Listen: anyPort, HTTP: anyPort}
	return start(t, cfg)
}

// StartWithMaxLease is Start for a server with --max-lease, which shows whether an application's leases
// fit that limit. Unlike a new ticketd with that flag, it grants locks at once.
func StartWithMaxLease(t testing.TB, maxLease time.Duration) *Servers {
	t.Helper()
	cfg := config()
	cfg.FS, cfg.DataDir = vfs.NewMem(), "/store"
	cfg.Addresses = server.Addresses{Listen: anyPort, HTTP: anyPort}
	first := start(t, cfg) // a store that has been used has no waiting period
	if err := first.stop(); err != nil {
		t.Fatalf("servertest: prepare a store: %v", err)
	}
	cfg.MaxLease = maxLease
	return start(t, cfg)
}

func start(t testing.TB, cfg server.Config) *Servers {
	t.Helper()
	s := new(Servers)
	if err := s.add(cfg); err != nil {
		t.Fatalf("servertest: start a server: %v", err)
	}
	s.adopt(t)
	return s
}

// Addrs returns the addresses for client.Dial. Those of stopped members stay in the list.
func (s *Servers) Addrs() []string { return slices.Clone(s.addrs) }

// HTTPAddrs returns the addresses (host:port) of the HTTP API, in the order of Addrs.
func (s *Servers) HTTPAddrs() []string { return slices.Clone(s.httpAddrs) }

// ForceRelease takes key from all its holders, as an operator's "ticket force-release" would,
// and so makes their locks get lost. Waiters are next in line as usual. It fails the test if
// nobody holds key.
//
// A server does not tell a holder. The holder finds out when it next renews or releases the
// lock, which under Lock.Hold takes up to a third of the lease. So give it a short one.
func (s *Servers) ForceRelease(t testing.TB, key string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.forceRelease(key); err != nil {
		t.Fatalf("servertest: force the release of %q: %v", key, err)
	}
}

func (s *Servers) forceRelease(key string) error {
	query := "?key=" + url.QueryEscape(key)
	list, err := s.askLeader(http.MethodGet, fmt.Sprint("/locks", query, "&limit=", api.RowsMax))
	if err != nil {
		return err
	}
	var holders []api.Lock
	if err := json.Unmarshal(list, &holders); err != nil {
		return err
	}
	switch len(holders) {
	case 0:
		return errors.New("nobody holds it")
	case api.RowsMax: // the list may be incomplete
		return fmt.Errorf("it has %d holders or more", api.RowsMax)
	}
	for _, holder := range holders {
		_, err := s.askLeader(http.MethodPost, fmt.Sprint("/locks/release", query, "&token=", holder.Token))
		// A conflict means that this holder has gone since it was listed, by itself or through an earlier try.
		if response, _ := errors.AsType[api.ResponseError](err); err != nil && response.Code != http.StatusConflict {
			return err
		}
	}
	return nil
}

// askLeader repeats the request if the leader changes meanwhile, which can happen at any time on a busy machine.
func (s *Servers) askLeader(method, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	// An idle connection would leave goroutines behind.
	web := api.HTTPClient{Do: (&http.Transport{DisableKeepAlives: true}).RoundTrip}
	for {
		leader, err := s.awaitLeader()
		if err != nil {
			return nil, err
		}
		body, err := web.Ask(ctx, method, "http://"+leader.at.HTTP+path)
		response, _ := errors.AsType[api.ResponseError](err)
		isTemporary := response.Code == http.StatusMisdirectedRequest || response.Code == http.StatusServiceUnavailable
		if !isTemporary || !sleep.For(ctx, pollInterval) {
			return body, err
		}
	}
}

// StopLeader stops the leader for good, in the graceful way of a deployment. If a majority of
// the cluster is left, it returns when another member leads, and locks stay held. If not, or
// if the server is a standalone one, nobody answers any more: that is how to test an outage.
// It fails the test if there is such an outage already.
func (s *Servers) StopLeader(t testing.TB) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.stopLeader(); err != nil {
		t.Fatalf("servertest: stop the leader: %v", err)
	}
}

func (s *Servers) stopLeader() error {
	leader, err := s.awaitLeader()
	if err != nil {
		return err
	}
	s.running = slices.DeleteFunc(s.running, func(other *runningServer) bool { return other == leader })
	if err := leader.Stop(); err != nil {
		return err
	}
	s.reserved.add(leader.at.Listen, leader.at.HTTP)
	if s.hasMajority() {
		_, err = s.awaitLeader()
	}
	return err
}

// config returns what all servers have in common.
func config() server.Config {
	cfg := server.DefaultConfig()
	cfg.IOLoops = 1     // parallel tests may run many servers, each with little to do
	cfg.Insecure = true // a test may put a reverse proxy in front, to cause faults
	return cfg
}

func (s *Servers) add(cfg server.Config) error {
	started, err := server.Start(cfg)
	if err != nil {
		return err
	}
	s.staysOnVersion = s.staysOnVersion || cfg.StayOnVersion
	s.running = append(s.running, &runningServer{started, started.Addresses()})
	s.addrs = append(s.addrs, started.Addresses().Listen)
	s.httpAddrs = append(s.httpAddrs, started.Addresses().HTTP)
	return nil
}

// adopt makes the servers stop when t ends, and waits until they are ready for it.
func (s *Servers) adopt(t testing.TB) {
	t.Helper()
	t.Cleanup(func() {
		if err := s.stop(); err != nil {
			t.Errorf("servertest: stop the servers: %v", err)
		}
	})
	if err := poll(s.checkAllReady); err != nil {
		t.Fatalf("servertest: %v", err)
	}
}

func (s *Servers) stop() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stopAll()
}

// stopAll stops all servers at once. One after the other, each leader would first hand over.
func (s *Servers) stopAll() error {
	errs := make([]error, len(s.running))
	var all sync.WaitGroup
	for i, running := range s.running {
		all.Go(func() { errs[i] = running.Stop() })
	}
	all.Wait()
	s.running = nil
	s.reserved.close()
	return errors.Join(errs...)
}

// checkAllReady asks for more than a leader. While a member does not vote yet, StopLeader
// would cause an outage, and before the newest rules are active, semaphores would be refused.
func (s *Servers) checkAllReady(ctx context.Context) error {
	for _, running := range s.running {
		status, err := running.Status(ctx)
		switch {
		case err != nil:
			return err
		case !status.Ready:
			return fmt.Errorf("node %d is not ready: %s", status.Node, status.NotReady)
		case status.Role == "learner":
			return fmt.Errorf("node %d does not vote yet", status.Node)
		case status.Rules.Active != status.Rules.Newest && !s.staysOnVersion:
			return fmt.Errorf("node %d does not use the newest rules yet: %s", status.Node, status.Rules.WaitingFor)
		}
	}
	return nil
}

func (s *Servers) hasMajority() bool { return len(s.running) > len(s.addrs)/2 }

func (s *Servers) awaitLeader() (leader *runningServer, err error) {
	if !s.hasMajority() {
		return nil, fmt.Errorf("there is no leader, because %d of %d servers are stopped", len(s.addrs)-len(s.running), len(s.addrs))
	}
	err = poll(func(ctx context.Context) error {
		for _, leader = range s.running {
			status, err := leader.Status(ctx)
			if err == nil && status.Ready && (status.Role == "leader" || status.Role == "single") {
				return nil
			}
		}
		return errors.New("no member leads")
	})
	return leader, err
}

// poll calls check until it succeeds. It does not use the test's context, which is already
// cancelled when a cleanup function calls us.
func poll(check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for {
		err := check(ctx)
		if err == nil {
			return nil
		}
		if !sleep.For(ctx, pollInterval) {
			return fmt.Errorf("after %v: %w", patience, err)
		}
	}
}
