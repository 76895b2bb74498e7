package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/internal/sleep"
	"ticketing/jepsen/testbed"
	"ticketing/test/kit/cluster"
)

const (
	// faultLease is the lease that faultclient asks for.
	faultLease = 15 * time.Second
	// faultCalm is the time before the fault, in which all standbys start, every holder renews, and the Sentinels find the replicas.
	faultCalm   = 12 * time.Second
	faultLength = 25 * time.Second
	// controlPartitionLength outlasts the 30 s that a Sentinel waits by default. Without a failover, the control could have no overlap.
	controlPartitionLength = 50 * time.Second
	// faultAftermath lets every holder find out what has become of its lease.
	faultAftermath = faultLease
	// outageAftermath outlasts the 30 s for which ticketing on disk waits after an outage.
	outageAftermath = 45 * time.Second
	// faultSetupTimeout includes the waiting period of a new cluster in memory.
	faultSetupTimeout = 3 * time.Minute

	holdersPerMachine = 10
)

// The machines of a trial are network namespaces.
var (
	serverMachines = []int{1, 2, 3}
	clientMachines = []int{clientsA, clientsB}
)

const (
	clientsA = 4
	clientsB = 5 // stays with a leader that is cut off
)

// faultTrial is one system under one fault, on machines of its own.
type faultTrial struct {
	*comparison // with a scratch directory of its own
	name        string
	conditions  faultConditions
	system      faultSystem
	fault       fault
	logs        string // a directory that outlasts the trial
	network     *testbed.Cluster
	clients     []faultClients

	// The system's install sets these.
	servers, sentinels []*faultProcess // in the order of serverMachines
	addrs              []string        // for the clients
	findLeader         func(context.Context) (machine int, err error)
	ticketdMachines    []*cluster.Machine // nil for a rival
}

// faultProcess is a program on one of the machines. It can be started again.
type faultProcess struct {
	*cluster.Process // nil before the first start
	host             cluster.Host
	command          []string
	env              []string // added to this process's environment
	log              cluster.Log
	stdout           *os.File // nil: the log
}

// faultClients is a process with a client for each of its keys.
type faultClients struct {
	*faultProcess
	role    string
	machine int
}

func (t *faultTrial) run(ctx context.Context) (_ map[string]any, err error) {
	if err := errors.Join(os.RemoveAll(t.logs), os.MkdirAll(t.logs, 0o755), os.MkdirAll(t.scratch, 0o755)); err != nil {
		return nil, err
	}
	t.network, err = newFaultNetwork(t.scratch)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.cleanUp()) }()
	leader, err := t.setUp(ctx)
	if err != nil {
		return nil, err
	}
	begin := monotonicNow()
	repair, err := t.fault.cause(t, leader)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(letPass(ctx, t.faultLength()), repair(), letPass(ctx, t.aftermath())); err != nil {
		return nil, err
	}
	return t.sumUp(begin, monotonicNow())
}

func (t *faultTrial) cleanUp() error {
	err := errors.Join(killProcesses(t.processes()), t.network.Close())
	for _, m := range t.ticketdMachines {
		err = errors.Join(err, m.RemoveMarks())
	}
	return err
}

// newFaultNetwork makes a testbed only for its network. Its own members never start, and in memory they need no stores.
func newFaultNetwork(dir string) (*testbed.Cluster, error) {
	return testbed.New(testbed.Options{Dir: dir, Nodes: len(serverMachines) + len(clientMachines), Netns: true, MaxLeaseInMemory: faultLease})
}

func (t *faultTrial) faultLength() time.Duration {
	if t.system.name == "redis-defaults" && t.fault.name == "partition" {
		return controlPartitionLength
	}
	return faultLength
}

func (t *faultTrial) aftermath() time.Duration {
	if t.fault.name == "outage" {
		return outageAftermath
	}
	return faultAftermath
}

// setUp starts the servers and the clients, and returns the leader's machine when it is time for the fault.
func (t *faultTrial) setUp(ctx context.Context) (leader int, err error) {
	ctx, cancel := context.WithTimeout(ctx, faultSetupTimeout)
	defer cancel()
	if err := errors.Join(t.shapeNetwork(), t.system.install(t)); err != nil {
		return 0, err
	}
	if err := errors.Join(startProcesses(t.processes()), t.startClients(clientsA, "call", "free", 4)); err != nil {
		return 0, err
	}
	if err := t.awaitGrants(ctx, "call", 1); err != nil {
		return 0, err
	}
	err = errors.Join(
		t.startClients(clientsA, "contend", "contended", 2), t.startClients(clientsB, "contend", "contended", 2),
		t.startClients(clientsA, "hold", "a", holdersPerMachine), t.startClients(clientsB, "hold", "b", holdersPerMachine))
	if err != nil {
		return 0, err
	}
	if err := t.awaitGrants(ctx, "hold", holdersPerMachine); err != nil {
		return 0, err
	}
	// Each holder gets a standby on the other machine. Without one, nobody would see that its key was freed too early.
	err = errors.Join(t.startClients(clientsA, "hold", "b", holdersPerMachine), t.startClients(clientsB, "hold", "a", holdersPerMachine), letPass(ctx, faultCalm))
	if err != nil {
		return 0, err
	}
	return t.findLeader(ctx)
}

func (t *faultTrial) sumUp(begin, end time.Duration) (map[string]any, error) {
	if err := t.checkRunning(); err != nil {
		return nil, err
	}
	var witnesses []witness
	for _, c := range t.clients {
		tenures, err := c.tenures(end)
		if err != nil {
			return nil, err
		}
		cutOff := t.fault.name == "partition" && c.machine == clientsB
		witnesses = append(witnesses, witness{c.role, cutOff, tenures})
	}
	times := fmt.Sprintf("%d the fault began\n%d the trial ended\n", begin, end)
	return faultFigures(witnesses, begin, end), os.WriteFile(filepath.Join(t.logs, "times"), []byte(times), 0o644)
}

func (t *faultTrial) clientCommand(role string) []string {
	return []string{t.program("faultclient"), t.system.client, strings.Join(t.addrs, ","), role}
}

// startClients starts count clients, whose keys begin with prefix.
func (t *faultTrial) startClients(machine int, role, prefix string, count int) (err error) {
	command := t.clientCommand(role)
	for i := range count {
		command = append(command, fmt.Sprint(prefix, "-", i))
	}
	p := t.newProcess(role+"-"+prefix, machine, command...)
	if p.stdout, err = os.Create(strings.TrimSuffix(p.log.File, ".log") + ".events"); err != nil {
		return err
	}
	t.clients = append(t.clients, faultClients{p, role, machine})
	return errors.Join(p.start(), p.stdout.Close())
}

func (c faultClients) tenures(end time.Duration) ([]tenure, error) {
	events, err := os.ReadFile(c.stdout.Name())
	if err != nil {
		return nil, err
	}
	return parseTenures(string(events), end)
}

// awaitGrants waits until each process with a role has had count grants.
func (t *faultTrial) awaitGrants(ctx context.Context, role string, count int) error {
	for _, c := range t.clients {
		if c.role != role {
			continue
		}
		var failure error
		late := cluster.Poll(ctx, func() bool {
			tenures, err := c.tenures(monotonicNow())
			failure = errors.Join(err, t.checkRunning())
			return failure != nil || len(tenures) >= count
		})
		if err := errors.Join(failure, late); err != nil {
			return fmt.Errorf("wait for the first grants: %w", err)
		}
	}
	return nil
}

func (t *faultTrial) processes() []*faultProcess {
	all := slices.Concat(t.servers, t.sentinels)
	for _, c := range t.clients {
		all = append(all, c.faultProcess)
	}
	return all
}

// checkRunning keeps a process that has died from passing for a result.
func (t *faultTrial) checkRunning() error {
	for _, p := range t.processes() {
		if !p.Running() {
			return fmt.Errorf("%s has ended by itself: see %s", p.command[0], p.log.File)
		}
	}
	return nil
}

func (t *faultTrial) newProcess(name string, machine int, command ...string) *faultProcess {
	file := filepath.Join(t.logs, fmt.Sprint(name, "-on-", machine, ".log"))
	return &faultProcess{host: t.network.Host(machine), command: command, log: cluster.Log{File: file}}
}

func (p *faultProcess) start() (err error) {
	cmd := exec.Command(p.command[0], p.command[1:]...)
	cmd.Env = append(cmd.Environ(), p.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // for a share of the processors that other trials cannot take
	if p.stdout != nil {
		cmd.Stdout = p.stdout
	}
	p.Process, err = cluster.StartOn(p.host, cmd, &p.log, nil)
	return err
}

func startProcesses(all []*faultProcess) (err error) {
	for _, p := range all {
		err = errors.Join(err, p.start())
	}
	return err
}

func killProcesses(all []*faultProcess) (err error) {
	for _, p := range all {
		if p.Process != nil {
			err = errors.Join(err, p.Kill())
		}
	}
	return err
}

func letPass(ctx context.Context, d time.Duration) error {
	sleep.For(ctx, d)
	return ctx.Err()
}

// monotonicNow reads the clock of faultclient's events.
func monotonicNow() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		panic(fmt.Sprint("BUG: no monotonic clock: ", err))
	}
	return time.Duration(now.Nano())
}
