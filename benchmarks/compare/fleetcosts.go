package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"ticketing/benchmarks"
	"ticketing/client"
)

const (
	// renewalPeriod is the time between two renewals of a lock with the default lease.
	renewalPeriod = client.DefaultLease / 6
	// The sizes of the idle fleets.
	fewHolders, manyHolders = 1000, 10_000
)

// fleetCostParts measure what docs/SIZING.md needs to size a cluster by its clients.
func (c *comparison) fleetCostParts() (parts []part) {
	for _, kind := range []keyKind{ecdsaP256, rsa2048, rsa4096} {
		s := c.overTLS("ticketd")
		create := s.create
		s.create = func() (nodes, error) {
			if err := c.newCertificate(kind); err != nil {
				return nil, err
			}
			return create()
		}
		parts = append(parts, part{"handshakes", overTLS, func(p part) (results, error) { return c.handshakeCosts(p, kind) }, []*server{s}})
	}
	return append(parts, c.holdersPart(fewHolders), c.holdersPart(manyHolders))
}

// handshakeCosts has the server's CPU time for a new connection, from the accept to the client's authentication.
func (c *comparison) handshakeCosts(p part, kind keyKind) (results, error) {
	s := p.servers[0]
	measure := func(conns int) (micros float64, err error) {
		before, err := s.cpuTime()
		if err != nil {
			return 0, err
		}
		err = benchmarks.Idle(context.Background(), c.config(s, load{conns: conns}, 0), func() error {
			after, err := s.cpuTime()
			micros = float64((after - before).Microseconds()) / float64(conns)
			return err
		})
		return micros, err
	}
	conns := max(c.size.idle/10, 1)
	full, err1 := measure(conns)
	c.tls.client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	_, err2 := measure(1) // gets the session
	resumed, err3 := measure(conns)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, fmt.Errorf("%v: %w", kind, err)
	}
	return results{c.trialRecord(p, s, kind.String(), map[string]any{"full_us": full, "resumed_us": resumed})}, nil
}

// usage is what a leader, and its two followers together, have used.
type usage struct{ leaderMicros, followersMicros, leaderBytes, followersBytes, leaderWritten float64 }

func (f *fleetRun) usage(leader int) (u usage, err error) {
	for node := 1; node <= len(f.server.Addrs()); node++ {
		g := gauges{server: f.server, node: node}
		cpu, cpuErr := f.server.cpuTimeOf(node)
		micros, bytes := &u.followersMicros, &u.followersBytes
		if node == leader {
			micros, bytes = &u.leaderMicros, &u.leaderBytes
			u.leaderWritten = g.proc("io", "write_bytes")
		}
		*micros += float64(cpu.Microseconds())
		*bytes += g.residentBytes()
		err = errors.Join(err, cpuErr, g.err)
	}
	return u, err
}

// costsAtRest watches a fleet for as long as each client takes to renew once. The time for a renewal
// includes its share of the keep-alives and heartbeats.
func (f *fleetRun) costsAtRest() (map[string]any, error) {
	leader, err := f.leader()
	if err != nil {
		return nil, err
	}
	empty, err1 := f.usage(leader)
	clients, err2 := f.connect(leader)
	if err2 == nil { // the clients are still dialling the followers
		err2 = f.awaitCalm()
	}
	connected, err3 := f.usage(leader)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	time.Sleep(renewalPeriod)
	renewed, err1 := f.usage(leader)
	// A fleet that has stopped renewing would look cheap.
	got, err2 := f.census(time.Now().Add(-renewalPeriod * 3 / 2))
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	if got.Lost+got.Behind > 0 {
		return nil, fmt.Errorf("%v locks were lost, and %v were not renewed in time", got.Lost, got.Behind)
	}
	if now, leaderErr := f.leader(); now != leader {
		return nil, errors.Join(errors.New("the leader has changed during the measurement"), leaderErr)
	}
	return map[string]any{
		"clients":         clients,
		"leader_us":       (renewed.leaderMicros - connected.leaderMicros) / clients,
		"followers_us":    (renewed.followersMicros - connected.followersMicros) / clients,
		"leader_bytes":    (renewed.leaderBytes - empty.leaderBytes) / clients,
		"followers_bytes": (renewed.followersBytes - empty.followersBytes) / clients,
		"written_bytes":   (renewed.leaderWritten - connected.leaderWritten) / clients,
	}, nil
}
