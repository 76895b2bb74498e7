package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ticketing/benchmarks/fleet"
	"ticketing/client"
	"ticketing/test/cluster"
)

// fleetAtRest names the record of a fleet's costs.
const fleetAtRest = "at rest"

// fleetStepMax bounds one disturbance. It allows for lost locks, which come back after a lease.
const fleetStepMax = 3 * time.Minute

// secureNodes is a cluster as docs/SETUP.md has it for clients: over TLS, and with a secret.
func (c *comparison) secureNodes(target string) *server {
	return &server{target: target, command: "three nodes of ticketd serve --cluster=NAME --data-dir=DIR, with TLS and a secret for clients",
		create: func() (nodes, error) {
			if err := os.WriteFile(c.secretFile(), []byte(rand.Text()), 0o600); err != nil {
				return nil, err
			}
			return cluster.New(cluster.Options{Program: c.ticketdProgram(target), Dir: filepath.Join(c.scratch, target), Nodes: 3, TLS: true,
				Args: []string{"--tls-cert", c.tls.cert, "--tls-key", c.tls.key, "--auth-token-file", c.secretFile()}})
		}}
}

func (c *comparison) secretFile() string { return filepath.Join(c.scratch, "client-secret") }

// fleet has many clients hold a lock each through a rolling restart, which ends with the leader, and then
// through the death of the next leader.
func (c *comparison) fleet(p part) (records results, err error) {
	s := p.servers[0]
	members := s.nodes.(*cluster.Cluster)
	ctx, cancel := context.WithTimeout(context.Background(), fleetStepMax)
	defer cancel()
	if err := members.AwaitSettled(ctx); err != nil {
		return nil, err
	}
	empty, err := usageOf(s)
	if err != nil {
		return nil, err
	}
	clients, err := fleet.Start(ctx, fleet.Config{Addrs: members.AddrsTLS(), Clients: c.size.fleet, Lease: client.DefaultLease,
		Options: []client.Option{client.WithTLS(c.tls.client), client.WithSecretFile(c.secretFile())}})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, clients.Close()) }()
	costs, err := c.fleetCosts(s, empty, clients.Started.Clients)
	if err != nil {
		return nil, err
	}
	records = append(records, c.trialRecord(p, s, fleetAtRest, costs))
	leader, err := members.Leader(ctx)
	if err != nil {
		return records, err
	}
	followers := slices.DeleteFunc(members.Numbers(), func(n int) bool { return n == leader })
	for _, step := range []struct {
		name string
		node int // 0: whichever leads by then
		end  func(int) error
	}{
		{"restart of a follower", followers[0], members.Stop},
		{"restart of the other follower", followers[1], members.Stop},
		{"restart of the leader", 0, members.Stop},
		{"kill -9 of the leader", 0, members.Kill},
	} {
		d, err := disturb(clients, members, step.node, step.end)
		if err != nil {
			return records, fmt.Errorf("%s: %w", step.name, err)
		}
		records = append(records, c.trialRecord(p, s, step.name, map[string]any{
			"clients": float64(clients.Started.Clients), "lost": float64(d.Lost), "dials": float64(d.Dials), "renewed_ms": 1000 * d.Seconds,
		}))
	}
	return records, nil
}

// usage is what all nodes of a cluster have used.
type usage struct {
	cpu                       time.Duration
	residentBytes, handshakes float64
}

func usageOf(s *server) (u usage, err error) {
	u.cpu, err = s.cpuTime()
	for node := range len(s.Addrs()) {
		g := gauges{server: s, node: node + 1}
		u.residentBytes += g.residentBytes()
		u.handshakes += g.metric(`ticketd_tls_hellos_total{outcome="answered"}`)
		err = errors.Join(err, g.err)
	}
	return u, err
}

// fleetCosts measures a fleet that has just connected, for as long as each client takes to renew once.
// A handshake's cost includes its share of the first acquires.
func (c *comparison) fleetCosts(s *server, empty usage, clients int) (map[string]any, error) {
	connected, err1 := usageOf(s)
	time.Sleep(client.DefaultLease / 3)
	renewed, err2 := usageOf(s)
	return map[string]any{
		"clients":      float64(clients),
		"handshake_us": float64((connected.cpu - empty.cpu).Microseconds()) / (connected.handshakes - empty.handshakes),
		"renewal_us":   float64((renewed.cpu - connected.cpu).Microseconds()) / float64(clients),
		"bytes_each":   (renewed.residentBytes - empty.residentBytes) / float64(clients),
	}, errors.Join(err1, err2)
}

// disturb ends a node, starts it again, and returns what that has cost the clients.
func disturb(clients *fleet.Fleet, members *cluster.Cluster, node int, end func(int) error) (d fleet.Disturbance, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), fleetStepMax)
	defer cancel()
	if node == 0 {
		if node, err = members.Leader(ctx); err != nil {
			return d, err
		}
	}
	restarted := make(chan error, 1)
	clients.Begin() // a follower may have no client, which would then not notice it
	go func() {
		err := end(node)
		if err == nil {
			err = members.Start(node)
		}
		restarted <- err
	}()
	d, _ = clients.Next(ctx)
	return d, errors.Join(<-restarted, members.AwaitSettled(ctx))
}
