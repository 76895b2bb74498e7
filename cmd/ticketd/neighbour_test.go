package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	lockclient "ticketing/client"
	"ticketing/test/need"
	"ticketing/test/require"
)

// A service keeps 10,000 locks on one client, beside a job that has the same secret and 800 connections. After an
// interruption the client renews all locks at once, and the job repeats all its requests.
func TestAServiceKeepsItsLocksBesideAJobThroughAnInterruption(t *testing.T) {
	need.Nightly(t)
	const locks, lease = 10_000, 10 * time.Second
	c := servingTrio(t, "--election-timeout", patientElection.String())
	var conns sync.Map
	service := newQuietClient(t, c, lockclient.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err == nil {
			conns.Store(nc, nil)
		}
		return nc, err
	}))
	held := make([]*lockclient.Lock, locks)
	var acquiring sync.WaitGroup
	for first := range 1000 {
		acquiring.Go(func() {
			for i := first; i < locks; i += 1000 {
				l, err := service.Acquire(t.Context(), fmt.Sprint("shard/", i), lockclient.WithLease(lease), lockclient.AutoRenew())
				if err != nil {
					t.Error(err)
				}
				held[i] = l
			}
		})
	}
	acquiring.Wait()
	if t.Failed() {
		return
	}
	pairs := startJob(t, c, 800, 20)
	outlastLease := func(after string) {
		time.Sleep(lease + lease/5)
		lost := 0
		for _, l := range held {
			if l.Err() != nil {
				lost++
			}
		}
		done := pairs.Swap(0)
		t.Logf("after %s: %d locks are lost, and the job has made %d pairs", after, lost, done)
		if lost > 0 || done == 0 {
			t.FailNow()
		}
	}
	outlastLease("the start of the job")

	leader, err := c.Leader(t.Context())
	require.NoError(t, err)
	require.NoError(t, c.Lead(t.Context(), leader%3+1))
	outlastLease("a change of leader")

	for nc := range conns.Range {
		_ = nc.(net.Conn).Close() // the client has closed some itself
	}
	outlastLease("a broken connection")
}

func newQuietClient(t *testing.T, c *trio, options ...lockclient.Option) *lockclient.Client {
	client, err := lockclient.New(c.Addrs(), append(options, lockclient.WithLogger(slog.New(slog.DiscardHandler)))...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// startJob starts workers that have a client each, and keep depth requests in flight. It counts their pairs.
func startJob(t *testing.T, c *trio, workers, depth int) (pairs *atomic.Int64) {
	pairs = new(atomic.Int64)
	var running sync.WaitGroup
	for w := range workers {
		client := newQuietClient(t, c)
		for i := range depth {
			running.Go(func() {
				for key := fmt.Sprint("job/", w, "/", i); t.Context().Err() == nil; {
					l, err := client.Acquire(t.Context(), key, lockclient.WithLease(time.Minute))
					if err == nil && l.Release(t.Context()) == nil {
						pairs.Add(1)
					}
				}
			})
		}
	}
	t.Cleanup(running.Wait)
	return pairs
}
