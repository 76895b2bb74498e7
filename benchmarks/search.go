package benchmarks

import (
	"context"
	"errors"
	"net"
	"sync"

	"ticketing/internal/dial"
	"ticketing/internal/sleep"
)

// search looks for the leader once a run has begun. The time that it takes counts as the cluster's
// pause, so unlike findLeader it asks all addresses side by side, and a silent one delays no other.
type search struct {
	cfg   *Config
	check func(net.Conn, *conn) error
	found chan Endpoint
	asked sync.Map // the addresses, as they were given, that have their goroutine
}

// searchLeader goes on until ctx ends. The channel gets the first server that serves.
// If the last leader is only suspected to be gone, it gets a head start.
func (c *Config) searchLeader(ctx context.Context, last Endpoint, onlySuspected bool) chan Endpoint {
	cfg := *c // the goroutines may outlive the caller's use of c
	s := &search{cfg: &cfg, check: c.driver().open, found: make(chan Endpoint, 1)}
	checker := c.leaderChecker()
	if checker == nil {
		go s.ask(ctx, last)
		return s.found
	}
	s.check = checker.checkLeader
	go s.ask(ctx, last)
	go func() {
		if onlySuspected && !sleep.For(ctx, leadersHeadStart) {
			return
		}
		for _, addr := range cfg.Addrs {
			s.include(ctx, addr)
		}
	}()
	return s.found
}

// awaitLeader is a search that blocks, for at most leaderTimeout.
func (c *Config) awaitLeader(ctx context.Context, last Endpoint) (leader Endpoint, found bool) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	select {
	case leader := <-c.searchLeader(ctx, last, true):
		return leader, true
	case <-ctx.Done():
		return Endpoint{}, false
	}
}

// include has every IP address of addr asked, which may be one name for all members.
func (s *search) include(ctx context.Context, addr string) {
	if _, known := s.asked.LoadOrStore(addr, true); known {
		return
	}
	go func() {
		ips, err := dial.Resolve(ctx, net.DefaultResolver.LookupHost, addr)
		for err != nil && sleep.For(ctx, suspectAfter) {
			ips, err = dial.Resolve(ctx, net.DefaultResolver.LookupHost, addr)
		}
		for _, ip := range ips {
			go s.ask(ctx, Endpoint{addr, ip})
		}
	}()
}

// ask repeats the question until the server leads.
func (s *search) ask(ctx context.Context, server Endpoint) {
	for {
		err := s.cfg.probe(ctx, server, s.check)
		if err == nil {
			select {
			case s.found <- server:
			default: // another was first
			}
			return
		}
		if leader, redirected := errors.AsType[movedError](err); redirected {
			s.include(ctx, string(leader))
		}
		if !sleep.For(ctx, searchEvery) {
			return
		}
	}
}
