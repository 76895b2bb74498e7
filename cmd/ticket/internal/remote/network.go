package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"ticketing/client"
	"ticketing/internal/dial"
	"ticketing/internal/sleep"
)

const (
	// DialPatience bounds an attempt to reach an HTTP port.
	DialPatience = 6 * time.Second
	// A single try gives up after probeTicks ticks if nothing accepts a connection.
	// Unlike a deadline, ticks do not run out while this process is stalled.
	probeTick  = 50 * time.Millisecond
	probeTicks = 15
)

// Network opens the TCP connections that package client does not. Tests replace it.
type Network struct {
	Lookup  dial.Lookup
	Connect func(ctx context.Context, network, addr string) (net.Conn, error)
}

// RealNetwork uses the system's resolver and sockets.
var RealNetwork = Network{net.DefaultResolver.LookupHost, new(net.Dialer).DialContext}

// Dial connects to any IP address of addr.
func (n Network) Dial(ctx context.Context, kind, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, DialPatience)
	defer cancel()
	endpoints, err := dial.Resolve(ctx, n.Lookup, addr)
	if err != nil {
		return nil, err
	}
	conn, _, err := dial.First(ctx, endpoints,
		func(ctx context.Context, endpoint string) (net.Conn, error) { return n.Connect(ctx, kind, endpoint) },
		func(conn net.Conn) { _ = conn.Close() })
	return conn, err
}

// probe returns ErrUnavailable within a second, name lookups aside, if nothing
// listens at any of addrs. It starts a tick late, when ctx has normally ended.
func (n Network) probe(ctx context.Context, addrs []string) error {
	if !sleep.For(ctx, probeTick) {
		return nil
	}
	err := AnySucceeds(addrs, func(addr string) error {
		endpoints, err := dial.Resolve(ctx, n.Lookup, addr)
		if err != nil {
			return err
		}
		return AnySucceeds(endpoints, func(endpoint string) error { return n.listens(ctx, endpoint) })
	})
	if err != nil {
		return fmt.Errorf("%w: %w", client.ErrUnavailable, err)
	}
	return nil
}

func (n Network) listens(ctx context.Context, endpoint string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for range probeTicks {
			sleep.For(ctx, probeTick)
		}
		cancel()
	}()
	conn, err := n.Connect(ctx, "tcp", endpoint)
	switch {
	case err == nil:
		_ = conn.Close()
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		// Something accepted the connection and reset it, as a proxy may during an election.
		// Whether connect already sees that reset depends only on how soon this process runs again.
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s does not respond", endpoint)
	}
	return err
}

// AnySucceeds tries all addresses at the same time.
func AnySucceeds(addrs []string, try func(string) error) error {
	results := make(chan error, len(addrs))
	for _, addr := range addrs {
		go func() { results <- try(addr) }()
	}
	var errs dial.Errors
	for range addrs {
		err := <-results
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errs
}

// InParallel returns the result of f for each item, in their order.
func InParallel[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	var all sync.WaitGroup
	for i, item := range items {
		all.Go(func() { results[i] = f(item) })
	}
	all.Wait()
	return results
}
