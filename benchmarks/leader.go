package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"ticketing/test/cluster"
)

// leaderChecker is a driver for servers that can form a cluster.
type leaderChecker interface {
	// checkLeader returns nil if a new connection is to the leader.
	checkLeader(nc net.Conn, c *conn) error
}

// movedError is a redirect to the leader at this address.
type movedError string

func (e movedError) Error() string { return "the leader changed to " + string(e) }

// Leader waits until the cluster at addrs has a leader, and returns its address.
func Leader(target string, addrs []string) (string, error) {
	return findLeader((&Config{Target: target}).driver(), addrs)
}

func findLeader(d driver, addrs []string) (string, error) {
	checker, ok := d.(leaderChecker)
	if !ok {
		return addrs[0], nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaderTimeout)
	defer cancel()
	var addr string
	var err error
	next := 0
	if cluster.Poll(ctx, func() bool {
		if moved, ok := errors.AsType[movedError](err); ok {
			addr = string(moved)
		} else {
			addr, next = addrs[next%len(addrs)], next+1
		}
		err = probe(context.Background(), d, addr, checker.checkLeader)
		return err == nil
	}) != nil {
		return "", fmt.Errorf("no leader within %v: %s: %w", leaderTimeout, addr, err)
	}
	return addr, nil
}

// FirstGrant returns the time at which a lock is first granted. It tries addrs in
// turn, each time with a new connection and key and without waiting for earlier
// attempts, so it measures the cluster's recovery and not a client's retry policy.
func FirstGrant(ctx context.Context, target string, addrs []string) (time.Time, error) {
	cfg := Config{Target: target, Addrs: addrs, Conns: 1, Pipeline: 1, For: time.Second}
	last := cfg.Check()
	if last != nil {
		return time.Time{}, last
	}
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error)
	attempt := func(addr string) {
		select {
		case results <- probe(ctx, cfg.driver(), addr, acquireOnce):
		case <-ctx.Done():
		}
	}
	for next, timer := 0, time.NewTimer(0); ; {
		select {
		case <-timer.C:
			timer.Reset(attemptEvery)
			addr := addrs[next%len(addrs)]
			next++
			attempts.Go(func() { attempt(addr) })
		case last = <-results:
			if last == nil {
				return time.Now(), nil
			}
		case <-ctx.Done():
			return time.Time{}, errors.Join(ctx.Err(), last)
		}
	}
}

// acquireOnce acquires a lock and lets it expire.
func acquireOnce(nc net.Conn, c *conn) error {
	if err := c.w.driver.open(nc, c); err != nil {
		return err
	}
	c.acquire(0)
	r, err := c.roundTrip(nc)
	if err == nil && r.verdict != granted {
		return fmt.Errorf("not granted: verdict %d", r.verdict)
	}
	return err
}

// probe calls ask with a new blocking connection that has one slot with a unique key.
func probe(ctx context.Context, d driver, addr string, ask func(net.Conn, *conn) error) error {
	nc, err := dial(addr)
	if err != nil {
		return err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	c := newConn(&worker{driver: d, random: rand.NewPCG(rand.Uint64(), 0), buf: make([]byte, readBytes)}, 1)
	c.pairs[0].name(rand.Uint64() | ownKeys)
	return ask(nc, c)
}
