package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"ticketing/benchmarks"
	"ticketing/benchmarks/clients/go/group"
	"ticketing/internal/sleep"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/faultproxy"
)

// The members of a scenario.
const (
	firstLeader = 1
	neighbour   = 2
	farMember   = 3
)

// scenarioPatience bounds each step before and after a measurement. It only keeps a failing run from hanging.
const scenarioPatience = 2 * time.Minute

// earlierPairsPatience keeps a build that has become very slow from holding up the guard for hours.
// It allows for about 1,700 pairs a second, where two processors make tens of thousands.
const earlierPairsPatience = 10 * time.Minute

// scenarioRun is one run of a scenario, on the servers and the Go client of one build.
type scenarioRun struct {
	scenario
	*teams
	proxies   []*faultproxy.Proxy
	processes []*library // one for each group
	outcome   outcome
	stopped   int // the member that the event has stopped for good, if any
}

// newScenarioRun starts nothing.
func (c *comparison) newScenarioRun(s scenario, b build) *scenarioRun {
	rights := map[string]string{}
	for _, g := range s.groups {
		rights[g.SecretName] = ""
	}
	for name, q := range s.quotas {
		rights[name] = fmt.Sprintf("max_keys = %d\nmax_waiters = %d", q.keys, q.waiters)
	}
	var args []string
	if s.electionTimeout > 0 {
		args = append(args, "--election-timeout="+s.electionTimeout.String())
	}
	r := &scenarioRun{scenario: s, teams: c.sharedByTeams(b.program("ticketd"), rights, args...)}
	r.teams.maxLeaseInMemory = s.maxLeaseInMemory
	r.library = c.library(b.program("actors"), "bin/"+b.program("actors"), 0)
	createMembers := r.create
	r.create = func() (nodes, error) {
		if _, err := createMembers(); err != nil {
			return nil, err
		}
		return r.members, r.placeMembers()
	}
	return r
}

func (r *scenarioRun) part() part {
	return part{r.name, threeNodes, func(part) (results, error) { return nil, r.run() }, []*server{r.server}}
}

// runScenario makes one run with new servers.
func (c *comparison) runScenario(s scenario, b build) (_ outcome, err error) {
	r := c.newScenarioRun(s, b)
	if s.storesInMemory {
		r.dir = fmt.Sprint("/dev/shm/ticketing-guard-", os.Getuid())
	}
	if err := os.RemoveAll(r.dir); err != nil { // an interrupted run leaves its stores
		return outcome{}, err
	}
	syscall.Sync() // what the last run has written must not slow this one
	_, err = c.runPart(r.part())
	for _, proxy := range r.proxies {
		proxy.Close()
	}
	return r.outcome, errors.Join(err, os.RemoveAll(r.dir))
}

// placeMembers gives each member its own share of the processors, and puts proxies between the far member and the others.
func (r *scenarioRun) placeMembers() error {
	for _, from := range r.members.Numbers() {
		command := r.members.Machine(from).Command
		command.OwnSession = true
		for _, to := range r.members.Numbers() {
			isFarLink := from != to && (from == farMember || to == farMember)
			if !isFarLink || r.farMember == 0 {
				continue
			}
			addr, err := r.startProxy(r.members.PeerListenAddr(to), r.farMember)
			if err != nil {
				return err
			}
			command.Args = slices.Concat(command.Args, []string{fmt.Sprintf("--peer=%d=%s", to, addr)})
		}
		r.members.SetCommand(from, command)
	}
	return nil
}

// startProxy returns an address at which target is a round trip away.
func (r *scenarioRun) startProxy(target string, roundTrip time.Duration) (string, error) {
	proxy, err := faultproxy.Start()
	if err != nil {
		return "", err
	}
	r.proxies = append(r.proxies, proxy)
	proxy.SetTarget(target)
	proxy.There.Delay(roundTrip / 2)
	proxy.Back.Delay(roundTrip / 2)
	return proxy.Addr(), nil
}

func (r *scenarioRun) run() error {
	defer func() {
		for _, process := range r.processes {
			process.stop()
		}
	}()
	if err := r.settle(); err != nil {
		return err
	}
	if r.earlierPairs > 0 {
		if err := r.makeEarlierPairs(); err != nil {
			return fmt.Errorf("the earlier pairs: %w", err)
		}
	}
	// One group after the other, so that the time for its locks is its own.
	for _, g := range r.groups {
		if err := r.startGroup(g); err != nil {
			return fmt.Errorf("%s did not get ready: %w", g.Name, err)
		}
	}
	return r.measure()
}

// settle waits until the cluster serves, and firstLeader leads it.
func (r *scenarioRun) settle() error {
	ctx, cancel := context.WithTimeout(context.Background(), scenarioPatience)
	defer cancel()
	if err := r.members.AwaitSettled(ctx); err != nil {
		return err
	}
	var refusal error
	err := cluster.Poll(ctx, func() bool {
		leader, err := r.members.Leader(ctx)
		if err != nil || leader == firstLeader {
			return err == nil
		}
		code, body, err := r.members.AdminPost(ctx, leader, fmt.Sprint("/members/lead?node=", firstLeader))
		if refusal = err; err == nil && code != http.StatusOK {
			refusal = errors.New(body)
		}
		return false
	})
	if err != nil {
		return fmt.Errorf("member %d did not become the leader: %w", firstLeader, errors.Join(err, refusal))
	}
	return nil
}

// makeEarlierPairs shows memory that grows with the members' work, such as a log that is never cut. The measurement
// cannot: it is too short for that, and makes the fewer pairs the slower the machine is.
func (r *scenarioRun) makeEarlierPairs() error {
	cfg := benchmarks.Config{Target: "ticketd", Addrs: r.members.Addrs(), Secret: []byte(r.secrets[r.groups[0].SecretName]),
		Conns: deep.conns, Pipeline: deep.pipeline, KeyLength: longKey, Lease: r.scenario.maxLeaseInMemory, For: time.Second}
	deadline := time.Now().Add(earlierPairsPatience)
	for pairs := 0; pairs < r.earlierPairs; {
		if time.Now().After(deadline) {
			return fmt.Errorf("only %d of the %d earlier pairs were made in %v", pairs, r.earlierPairs, earlierPairsPatience)
		}
		result, err := generate(cfg)
		if err != nil {
			return err
		}
		pairs += int(result.Pairs)
	}
	for _, member := range r.members.Numbers() {
		g := gauges{server: r.server, node: member}
		r.outcome.earlierPeakBytes = max(r.outcome.earlierPeakBytes, g.peakBytes())
		if g.err != nil {
			return g.err
		}
	}
	return nil
}

// startGroup returns when the group is ready.
func (r *scenarioRun) startGroup(g group.Group) (err error) {
	order := group.Order{Group: g, Addrs: r.members.Addrs(), Proxies: map[string]string{}, SecretFile: r.file(g.SecretName), Length: r.length}
	if g.RoundTrip > 0 {
		for _, addr := range order.Addrs {
			if order.Proxies[addr], err = r.startProxy(addr, g.RoundTrip); err != nil {
				return err
			}
		}
	}
	line, err := json.Marshal(order)
	if err != nil {
		return err
	}
	// In a session of its own, a small group is not crowded out by the threads of a large one.
	process := &library{command: slices.Concat([]string{"setsid"}, r.library.command)}
	if err := process.start(); err != nil {
		return err
	}
	r.processes = append(r.processes, process)
	got := groupOutcome{Group: g}
	if err := process.ask(string(line), scenarioPatience, &got.ready); err != nil {
		return err
	}
	r.outcome.groups = append(r.outcome.groups, got)
	return nil
}

// measure lets the groups act, and disturbs the members meanwhile.
func (r *scenarioRun) measure() error {
	before, err := r.cpuTime()
	if err != nil {
		return err
	}
	r.outcome.membersTime -= before

	ctx, cancel := context.WithTimeout(context.Background(), r.length)
	defer cancel()
	failures := make([]error, len(r.groups))
	var acting sync.WaitGroup
	for i, process := range r.processes {
		acting.Go(func() { failures[i] = r.outcome.groups[i].measure(process, r.length) })
	}
	err = r.disturb(ctx)
	<-ctx.Done()
	for _, member := range r.members.Numbers() {
		if member != r.stopped {
			err = errors.Join(err, r.addUsage(member))
		}
	}
	acting.Wait()
	return errors.Join(err, errors.Join(failures...))
}

// measure begins the measurement in the group's process, and waits for its report.
func (g *groupOutcome) measure(process *library, length time.Duration) error {
	if err := process.ask("begin", length+scenarioPatience, &g.Report); err != nil {
		return fmt.Errorf("%s gave no figures: %w", g.Name, err)
	}
	var peakKiB float64
	if _, err := fmt.Sscan(procValue(fmt.Sprint(process.process.Process.Pid, "/status"), "VmHWM"), &peakKiB); err != nil {
		return fmt.Errorf("read the peak memory of %s: %w", g.Name, err)
	}
	g.peakBytes = 1024 * peakKiB
	if g.Kind != group.Holders && g.Pairs == 0 {
		return fmt.Errorf("%s finished no pair in %v", g.Name, length)
	}
	return nil
}

// addUsage adds what the present process of a member has used to the outcome.
func (r *scenarioRun) addUsage(member int) error {
	if !r.members.Running(member) {
		return fmt.Errorf("member %d has ended. Its log:\n%s", member, r.members.Log(member))
	}
	used, err := r.cpuTimeOf(member)
	r.outcome.membersTime += used
	g := gauges{server: r.server, node: member}
	r.outcome.memberPeakBytes = max(r.outcome.memberPeakBytes, g.peakBytes())
	return errors.Join(err, g.err)
}

// disturb causes the event, and then stalls followers until ctx ends. The two do not overlap, because
// an operator stops a member only while the others are well.
func (r *scenarioRun) disturb(ctx context.Context) error {
	if r.event != noEvent {
		sleep.For(ctx, eventDelay)
		if err := r.causeEvent(); err != nil {
			return fmt.Errorf("%s: %w", r.event, err)
		}
	}
	if r.stalls.length == 0 {
		return nil
	}
	leader, err := r.leaderNumber()
	if err != nil {
		return err
	}
	followers := slices.DeleteFunc(r.members.Numbers(), func(member int) bool { return member == leader })
	for n := 0; sleep.For(ctx, r.stalls.rest); n++ {
		follower := followers[n%len(followers)]
		if err := r.members.Pause(follower); err != nil {
			return err
		}
		sleep.For(ctx, r.stalls.length)
		if err := r.members.Resume(follower); err != nil {
			return err
		}
	}
	return nil
}

func (r *scenarioRun) causeEvent() error {
	if r.event == stopNeighbour {
		r.stopped = neighbour
		return r.stopMember(neighbour)
	}
	leader, err := r.leaderNumber()
	if err != nil {
		return err
	}
	if err := r.stopMember(leader); err != nil {
		return err
	}
	if err := r.members.Start(leader); err != nil {
		return err
	}
	if r.scenario.maxLeaseInMemory == 0 {
		return nil
	}
	return r.awaitVote(leader)
}

// awaitVote times the rest of a restart in memory. Without that figure, a build could look
// good by putting off its leader changes until the measurement is over.
func (r *scenarioRun) awaitVote(member int) error {
	ctx, cancel := context.WithTimeout(context.Background(), scenarioPatience)
	defer cancel()
	began := time.Now()
	if err := cluster.Poll(ctx, func() bool { return r.members.Ready(ctx, member) }); err != nil {
		return fmt.Errorf("member %d did not get its vote back: %w", member, err)
	}
	r.outcome.withoutVote = time.Since(began)
	return nil
}

// stopMember first reads what the process has used, which ends with it.
func (r *scenarioRun) stopMember(member int) error {
	if err := r.addUsage(member); err != nil {
		return err
	}
	return r.members.Stop(member)
}

func (r *scenarioRun) leaderNumber() (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), scenarioPatience)
	defer cancel()
	return r.members.Leader(ctx)
}
