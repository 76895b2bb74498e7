package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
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
	// fleetPoll is the resolution of the times that are reported.
	fleetPoll = 50 * time.Millisecond
	// fleetRelaysMax is the time that a fleet has after its last step to go back to direct connections.
	fleetRelaysMax = 90 * time.Second
	// fleetCallerEvery makes a tenth of the clients callers, in the rows that have any.
	fleetCallerEvery = 10
	// fleetProcessesMax bounds the processes of a fleet, of which there is one for each processor.
	fleetProcessesMax = 8
	// fleetProcessClients keeps a process, with up to four connections for a client, below 20,000 descriptors.
	fleetProcessClients = 5000
)

// fleetRow is a kind of fleet: separate clients that each hold one lock through the restarts of three nodes.
type fleetRow struct {
	name, title string // of its part, and for the table
	language    string // a key of fleetPrograms
	clients     int    // 0: as many as connect in turn within size.connectFor
	key         keyKind
	target      string // of the servers; empty: ticketd
	haproxy     bool
	spreadOver  time.Duration // if not 0, the clients connect at an even rate in this time; only in Go
	callers     bool          // some clients also take a free key each second; only in Go
	hurried     bool          // each step follows as soon as the cluster is healthy
}

var fleetRows = []fleetRow{
	{name: "fleet-go", title: "Go", language: "go", clients: 3000},
	{name: "fleet-go-10000", title: "Go, a tenth taking free keys", language: "go", clients: 10_000, callers: true},
	{name: "fleet-go-hurried", title: "The same, without calm between the steps", language: "go", clients: 3000, callers: true, hurried: true},
	{name: "fleet-haproxy", title: "Go, through HAProxy", language: "go", haproxy: true},
	{name: "fleet-python", title: "Python, RSA-4096", language: "python", key: rsa4096},
	{name: "fleet-typescript", title: "TypeScript, RSA-4096", language: "typescript", key: rsa4096},
	{name: "fleet-java", title: "Java, RSA-4096", language: "java", key: rsa4096},
}

var largeFleetRows = []fleetRow{
	{name: "fleet-go-18000", title: "Go, a tenth taking free keys", language: "go", clients: 18_000, callers: true},
	{name: "fleet-haproxy-5000", title: "Go, through HAProxy", language: "go", clients: 5000, haproxy: true},
}

// fleetPrograms are described in benchmarks/clients/README.md, and prepared by benchmarks/run.
var fleetPrograms = map[string]string{
	"go":          "bin/fleet",
	"go-baseline": "bin/fleet-baseline",
	"python":      "python3 -B benchmarks/clients/python/fleet.py",
	"typescript":  "node benchmarks/clients/typescript/fleet.js",
	"java":        "java Fleet",
}

// fleetRuns is how often each row is run.
func fleetRuns() (int, error) {
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("FLEET_RUNS"), "1"))
	if err != nil || runs < 1 {
		return 0, fmt.Errorf("FLEET_RUNS=%s: it must be a number of at least 1", os.Getenv("FLEET_RUNS"))
	}
	return runs, nil
}

// fleetParts has a part for each run, so that each begins with new servers. The rows take turns.
func (c *comparison) fleetParts(rows []fleetRow, runs int) (parts []part) {
	for _, row := range slices.Repeat(rows, runs) {
		parts = append(parts, c.fleetPart(row, (*fleetRun).disturbances))
	}
	return parts
}

// fleetRun is the state of one such part.
type fleetRun struct {
	*comparison
	fleetRow
	server    *server
	members   *cluster.Cluster
	https     []string // the nodes' addresses for HAProxy's health checks
	addrs     []string // that the clients are given
	processes []*library
}

// census is what the processes of a fleet answer, added up.
type census struct {
	Clients, Lost, Behind float64
	Dials, Pairs          float64 // 0 in the languages that cannot count them
}

func (c *comparison) fleetPart(row fleetRow, measure func(*fleetRun) (map[string]any, error)) part {
	f := &fleetRun{comparison: c, fleetRow: row}
	f.server = c.secureCluster(cmp.Or(row.target, "ticketd"))
	f.server.create, f.server.library = f.createNodes, c.library(row.language, fleetPrograms[row.language], 0)
	f.server.command += " with " + row.key.String()
	if row.haproxy {
		f.server.proxy = "haproxy"
	}
	return part{row.name, threeNodes, func(p part) (results, error) {
		trial, err := f.run(measure)
		if err != nil {
			return nil, err
		}
		return results{c.trialRecord(p, f.server, row.title, trial)}, nil
	}, []*server{f.server}}
}

func (f *fleetRun) createNodes() (nodes, error) {
	if err := f.newCertificate(f.key); err != nil {
		return nil, err
	}
	options, err := f.secureOptions(f.server)
	if err != nil {
		return nil, err
	}
	commands := options.Commands
	for i := range commands { // like the clients' processes; otherwise the three together would get the share of one of those
		commands[i].OwnSession = true
	}
	if f.haproxy {
		if f.https, err = freeAddrs(len(commands)); err != nil {
			return nil, err
		}
		for i, addr := range f.https {
			commands[i].Args = slices.Concat(commands[i].Args, []string{"--trusted-proxies", "127.0.0.1", "--listen-https", addr})
		}
	}
	f.members, err = cluster.New(options)
	return f.members, err
}

// run gives measure a cluster that serves, and the balancer in front of it. The fleet ends with measure.
func (f *fleetRun) run(measure func(*fleetRun) (map[string]any, error)) (_ map[string]any, err error) {
	if err := f.awaitSettled(); err != nil {
		return nil, err
	}
	leader, err := f.leader()
	if err != nil {
		return nil, err
	}
	// With the leader first, each run begins with the same connections.
	f.addrs = slices.Concat(f.members.AddrsTLS()[leader-1:], f.members.AddrsTLS()[:leader-1])
	if f.haproxy {
		balancer, addr, startErr := f.startHAProxy(f.members.AddrsTLS(), f.https)
		if startErr != nil {
			return nil, startErr
		}
		defer func() { err = errors.Join(err, balancer.Kill()) }()
		f.addrs = []string{addr}
	}
	defer f.disconnect()
	return measure(f)
}

func (f *fleetRun) disconnect() {
	for _, process := range f.processes {
		process.stop()
	}
}

// connect starts the fleet, and returns its size. Each process connects one client at a time, unless they are
// spread or have callers.
func (f *fleetRun) connect() (clients float64, err error) {
	most, within := min(f.clients, f.size.fleet), fleetStepMax/2
	count := max(min(runtime.NumCPU(), fleetProcessesMax), (most+fleetProcessClients-1)/fleetProcessClients)
	if most == 0 {
		most, within = min(count*fleetProcessClients, f.size.fleet), f.size.connectFor
	}
	// In a session of its own, a process gets one share of the processors however many threads it has.
	command := slices.Concat([]string{"setsid", "env", "TICKET_ADDR=" + strings.Join(f.addrs, ","), "TICKET_TLS=true",
		"TICKET_TLS_CA=" + f.tls.ca, "TICKET_AUTH_TOKEN_FILE=" + f.server.secretFile}, f.server.library.command)
	if f.spreadOver > 0 {
		command = append(command, "-spread="+f.spreadOver.String())
	}
	if f.callers {
		command = append(command, fmt.Sprint("-caller-every=", fleetCallerEvery))
	}
	for range count {
		process := &library{command: command}
		if err := process.start(); err != nil {
			return 0, err
		}
		f.processes = append(f.processes, process)
	}
	got, err := f.ask(func(i int) string { return fmt.Sprint((most+i)/count, within.Seconds()) })
	if err == nil && f.clients > 0 && int(got.Clients) < most {
		err = fmt.Errorf("only %v of %d clients connected in %v", got.Clients, most, within)
	}
	if err != nil {
		return 0, err
	}
	return got.Clients, nil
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
		sum = census{sum.Clients + a.Clients, sum.Lost + a.Lost, sum.Behind + a.Behind, sum.Dials + a.Dials, sum.Pairs + a.Pairs}
	}
	if err := errors.Join(failures...); err != nil {
		return sum, fmt.Errorf("%s gave no figures: %w", fleetPrograms[f.language], err)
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

// disturbance ends a node, which is then started again.
type disturbance struct {
	name     string
	follower int // 0: whichever node leads by then
	end      func(node int) error
}

// disturbances are a rolling restart that ends with the leader, and then the death of the next leader. The run
// ends early once a lock is lost.
func (f *fleetRun) disturbances() (map[string]any, error) {
	clients, err := f.connect()
	if err == nil {
		f.logf("%s: %v clients hold their locks", f.name, clients)
		err = f.awaitCalm()
	}
	if err != nil {
		return nil, err
	}
	leader, err := f.leader()
	if err != nil {
		return nil, err
	}
	followers := slices.DeleteFunc(f.members.Numbers(), func(n int) bool { return n == leader })
	steps := []disturbance{
		{"follower_1", followers[0], f.members.Stop}, {"follower_2", followers[1], f.members.Stop},
		{"restart", 0, f.members.Stop}, {"kill", 0, f.members.Kill},
	}
	trial := map[string]any{"clients": clients}
	before, err := f.census(time.Now())
	for i, step := range steps {
		if err != nil || before.Lost > 0 {
			break
		}
		if trial[step.name], before, err = f.disturb(step, before, i == len(steps)-1); err != nil {
			err = fmt.Errorf("%s: %w", step.name, err)
		}
		f.logf("%s, %s: %v lost so far, %v", f.name, step.name, before.Lost, trial[step.name])
	}
	trial["lost"] = before.Lost
	if f.callers {
		trial["pairs"] = before.Pairs
	}
	if err == nil && before.Lost == 0 {
		trial["relays_left"], err = f.awaitNoRelays()
	}
	return trial, err
}

// awaitNoRelays returns how many clients the members still relay after fleetRelaysMax.
func (f *fleetRun) awaitNoRelays() (relays float64, err error) {
	for began := time.Now(); ; time.Sleep(fleetPoll) {
		relays = 0
		for _, node := range f.members.Numbers() {
			g := gauges{server: f.server, node: node}
			relays += g.metric("ticketd_relays")
			err = errors.Join(err, g.err)
		}
		if relays == 0 || err != nil || time.Since(began) > fleetRelaysMax {
			f.logf("%s: %v relays after %v", f.name, relays, time.Since(began).Round(time.Second))
			return relays, err
		}
	}
}

func (f *fleetRun) leader() (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), fleetStepMax)
	defer cancel()
	return f.members.Leader(ctx)
}

// disturb returns what a step has cost, and the census after it.
func (f *fleetRun) disturb(step disturbance, before census, isLast bool) (cost map[string]any, after census, err error) {
	leader, err1 := f.leader()
	accepted, err2 := f.accepted()
	if err := errors.Join(err1, err2); err != nil {
		return nil, after, err
	}
	node := cmp.Or(step.follower, leader)
	accepted[node] = 0 // its next process counts anew
	witness := gauges{server: f.server, node: node%f.members.Size() + 1}
	changes := witness.metric("ticketd_leader_changes_total")

	cost, began := map[string]any{}, time.Now()
	restarted := make(chan error, 1)
	go func() { restarted <- f.restart(node, step.end) }()
	// The restart of a follower calls for no renewal. A lock that a step has cost may be counted after a later one.
	awaitsRenewals := step.follower == 0 && (!f.hurried || isLast)
	if awaitsRenewals {
		if after, err = f.awaitRenewals(began); after.Lost == 0 {
			cost["renewed_ms"] = float64(time.Since(began).Milliseconds())
		}
	}
	// A storm that has cost locks may never end.
	if err = errors.Join(err, <-restarted); err == nil && after.Lost == 0 {
		err = f.awaitSettled()
		if err == nil && awaitsRenewals {
			cost["handshakes"], err = f.handshakesOfLeader(accepted)
		}
		if err == nil && !f.hurried && !isLast {
			err = f.awaitCalm()
		}
		cost["leader_changes"] = witness.metric("ticketd_leader_changes_total") - changes
	}
	if err = errors.Join(err, witness.err); err != nil {
		return nil, after, err
	}
	if after, err = f.census(began); after.Dials > 0 {
		cost["dials"] = after.Dials - before.Dials
	}
	return cost, after, err
}

// handshakesOfLeader returns how many connections the present leader has accepted since the counts before.
func (f *fleetRun) handshakesOfLeader(before map[int]float64) (float64, error) {
	leader, err1 := f.leader()
	now, err2 := f.accepted()
	return now[leader] - before[leader], errors.Join(err1, err2)
}

// awaitRenewals returns once each lock is lost or has been renewed since t, which takes at most a lease.
func (f *fleetRun) awaitRenewals(t time.Time) (census, error) {
	for ; ; time.Sleep(fleetPoll) {
		if got, err := f.census(t); err != nil || got.Behind == 0 {
			return got, err
		}
	}
}

func (f *fleetRun) restart(node int, end func(int) error) error {
	if err := end(node); err != nil {
		return err
	}
	return f.members.Start(node)
}

func (f *fleetRun) awaitSettled() error {
	ctx, cancel := context.WithTimeout(context.Background(), fleetStepMax)
	defer cancel()
	return f.members.AwaitSettled(ctx)
}
