package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"ticketing/benchmarks/fleet"
	"ticketing/client"
	"ticketing/test/kit/cluster"
)

const (
	// fleetStepMax bounds each step of a fleet's run. Any lock is renewed or lost long before that.
	fleetStepMax = 5 * time.Minute
	// fleetProcessesMax bounds the processes of a fleet, of which there is one for each processor.
	fleetProcessesMax = 8
	// fleetProcessClients keeps a process, with up to four connections for a client, below 20,000 descriptors.
	fleetProcessClients = 5000
)

// fleetRun has separate Go clients that each hold one lock on three nodes.
type fleetRun struct {
	*comparison
	clients   int
	server    *server
	members   *cluster.Cluster
	processes []*library // of benchmarks/clients/go/fleet
}

// census is what the processes of a fleet answer, added up.
type census struct{ Clients, Lost, Behind float64 }

func (c *comparison) holdersPart(clients int) part {
	f := &fleetRun{comparison: c, clients: min(clients, c.size.fleet)}
	f.server = c.loadedBy(c.secureCluster("ticketd"), "go", "bin/fleet", 0)
	f.server.create = f.createNodes
	return part{"holders", threeNodes, func(p part) (results, error) {
		if err := awaitClusters(p.servers); err != nil {
			return nil, err
		}
		defer f.disconnect()
		trial, err := f.costsAtRest()
		if err != nil {
			return nil, err
		}
		return results{c.trialRecord(p, f.server, thousands(float64(clients))+" idle holders", trial)}, nil
	}, []*server{f.server}}
}

func (f *fleetRun) createNodes() (nodes, error) {
	options, err := f.secureOptions(f.server)
	if err != nil {
		return nil, err
	}
	for i := range options.Commands { // like the clients' processes; otherwise the three together would get the share of one of those
		options.Commands[i].OwnSession = true
	}
	f.members, err = cluster.New(options)
	return f.members, err
}

func (f *fleetRun) disconnect() {
	for _, process := range f.processes {
		process.stop()
	}
}

// fleetShares returns how many of the clients each process of a fleet has.
func fleetShares(clients int) (shares []int) {
	count := max(min(runtime.NumCPU(), fleetProcessesMax), (clients+fleetProcessClients-1)/fleetProcessClients)
	for i := range count {
		shares = append(shares, (clients+i)/count)
	}
	return shares
}

// connect starts the fleet, and returns its size.
func (f *fleetRun) connect(leader int) (clients float64, err error) {
	const within = fleetStepMax / 2
	shares := fleetShares(f.clients)
	// With the leader first, each run begins with the same connections.
	addrs := slices.Concat(f.members.AddrsTLS()[leader-1:], f.members.AddrsTLS()[:leader-1])
	// In a session of its own, a process gets one share of the processors however many threads it has.
	command := slices.Concat([]string{"setsid", "env", "TICKET_ADDR=" + strings.Join(addrs, ","), "TICKET_TLS_CA=" + f.tls.ca,
		"TICKET_AUTH_TOKEN_FILE=" + f.server.secretFile}, f.server.library.command, []string{"-spread=" + f.size.spreadOver.String()})
	for range shares {
		process := &library{command: command}
		if err := process.start(); err != nil {
			return 0, err
		}
		f.processes = append(f.processes, process)
	}
	got, err := f.ask(func(i int) string { return fmt.Sprint(shares[i], within.Seconds()) })
	if err == nil && int(got.Clients) < f.clients {
		err = fmt.Errorf("only %v of %d clients connected in %v", got.Clients, f.clients, within)
	}
	return got.Clients, err
}

// ask gives all processes their lines at the same time.
func (f *fleetRun) ask(line func(process int) string) (sum census, err error) {
	answers, failures := make([]census, len(f.processes)), make([]error, len(f.processes))
	var asking sync.WaitGroup
	for i, process := range f.processes {
		asking.Go(func() { failures[i] = process.ask(line(i), fleetStepMax, &answers[i]) })
	}
	asking.Wait()
	for _, a := range answers {
		sum = census{sum.Clients + a.Clients, sum.Lost + a.Lost, sum.Behind + a.Behind}
	}
	if err := errors.Join(failures...); err != nil {
		return sum, fmt.Errorf("the fleet gave no figures: %w", err)
	}
	return sum, nil
}

// census counts a lock as behind unless it has been renewed since t.
func (f *fleetRun) census(t time.Time) (census, error) {
	return f.ask(func(int) string {
		return fmt.Sprintf("%.3f", fleet.LeftIfRenewedSince(client.DefaultLease, t).Seconds())
	})
}

// accepted returns how many connections each node has accepted since it started, by its number.
func (f *fleetRun) accepted() (counts map[int]float64, err error) {
	counts = map[int]float64{}
	for _, node := range f.members.Numbers() {
		g := gauges{server: f.server, node: node}
		counts[node] = g.metric("ticketd_connections_total")
		err = errors.Join(err, g.err)
	}
	return counts, err
}

func (f *fleetRun) awaitCalm() error {
	var last map[int]float64
	for began, since := time.Now(), time.Now(); time.Since(since) < f.size.fleetCalm; time.Sleep(f.size.fleetCalm / 12) {
		accepted, err := f.accepted()
		switch {
		case err != nil:
			return err
		case time.Since(began) > fleetStepMax:
			return fmt.Errorf("the clients were still connecting after %v", fleetStepMax)
		case !maps.Equal(accepted, last):
			since, last = time.Now(), accepted
		}
	}
	return nil
}

func (f *fleetRun) leader() (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), fleetStepMax)
	defer cancel()
	return f.members.Leader(ctx)
}
