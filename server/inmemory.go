package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/internal/bootstrap"
	"ticketing/internal/memberlist"
	"ticketing/internal/memorycluster"
	"ticketing/loop/transport"
	"ticketing/node"
	"ticketing/proto/peer"
	"ticketing/server/internal/backend"
	"ticketing/storage"
)

// catchUpRateInMemory replaces a limit that is meant to spare the disks. One more restart may cost all locks for as
// long as a member catches up.
const catchUpRateInMemory = 32 << 20

// snapshotBytesInMemory replaces snapshotBytes. Without a disk, early snapshots save no writes, and cost processor time.
const snapshotBytesInMemory = 16 << 20

// MemoryMember is one machine of a cluster in memory. It is an applicant, then a Server, and an applicant again
// whenever that cluster is lost. Package memorycluster decides when, and this type does the I/O. It is safe for
// concurrent use.
type MemoryMember struct {
	cfg      Config
	plan     bootstrap.Plan
	settings [32]byte

	// mu may be taken inside a round, so nobody may wait for a round while holding it.
	mu      sync.Mutex
	process *memorycluster.Process

	server  atomic.Pointer[Server] // nil while it is an applicant
	wake    chan struct{}          // holds a signal if the process is due a Tick
	mayStop chan struct{}
	stop    context.CancelFunc
	done    chan struct{}
	err     error // may be read once done is closed

	// These belong to the goroutine of run.
	probes *Probes                  // nil while it is a member
	port   *transport.ApplicantPort // likewise
	leftAs string                   // why it has become an applicant again
	asking sync.WaitGroup
}

// CheckInMemory returns a ConfigError unless cfg suits a cluster in memory of these machines.
func CheckInMemory(cfg *Config, machines bootstrap.Machines) error {
	switch {
	case !cfg.Memory || cfg.Member != nil:
		return ConfigError{errors.New("a member in memory needs Memory, and no Member")}
	case cfg.MaxLease == 0:
		return ConfigError{errors.New("a cluster with --memory requires --max-lease, such as 1m: " +
			"at its first start and after a loss of its locks, it grants nothing for that long, so that no key gets two holders")}
	case storage.IsIn(cfg.FS, cfg.DataDir):
		return ConfigError{fmt.Errorf("--memory: %s has a store, and a later return to it would repeat tokens: "+
			"move it away, and until the cluster has granted its first lock, set --grant-after to the longest earlier lease", cfg.DataDir)}
	}
	if err := machines.CheckFounders(); err != nil {
		return ConfigError{fmt.Errorf("--members: %w", err)}
	}
	if _, err := cfg.usableFloor(consensus.Recovered{}, nil, cfg.Log.Logger); err != nil {
		return err
	}
	_, err := tokenClock{time.Now(), cfg.Built}.seedForNewStore()
	return err
}

// StartInMemory opens the ports of an applicant, and returns while it looks for the others. Unless it fails,
// the caller must call Stop.
func StartInMemory(cfg Config, plan *bootstrap.Plan) (*MemoryMember, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	if err := CheckInMemory(&cfg, plan.Machines); err != nil {
		return nil, err
	}
	if cfg.GrantAfter > cfg.MaxLease {
		cfg.Log.Warn("remove --grant-after once the cluster has granted a lock, or the restart of a majority stops grants for that long again",
			"grant_after", cfg.GrantAfter)
	}
	rules := memorycluster.Config{
		Plan: *plan, MaxLease: cfg.MaxLease, GrantAfter: cfg.GrantAfter, TokenFloor: cfg.TokenFloor, ElectionTimeout: cfg.ElectionTimeout,
		NewID: func() [16]byte { return storage.NewID() }, SeedPerMicrosecond: tokensPerMicrosecond,
		ClockSeed: func() uint64 {
			seed, _ := tokenClock{time.Now(), cfg.Built}.seedForNewStore() // 0 if the clock has been set back since the start
			return seed
		},
	}
	m := &MemoryMember{
		cfg: cfg, plan: *plan, settings: rules.Settings(), process: memorycluster.New(rules, cfg.Clock()),
		wake: make(chan struct{}, 1), mayStop: make(chan struct{}), done: make(chan struct{}),
	}
	if err := m.openApplicant(); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	m.stop = stop
	go func() {
		defer close(m.done)
		err := m.run(ctx)
		stop()
		m.asking.Wait()
		m.err = errors.Join(err, m.closePorts())
	}()
	return m, nil
}

// with gives f the process and the time. The clock is read under the lock, so that it never seems to go back.
func (m *MemoryMember) with(f func(p *memorycluster.Process, now consensus.MonotonicTime)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f(m.process, m.cfg.Clock())
}

// update is with for an event, which a Tick must follow.
func (m *MemoryMember) update(f func(p *memorycluster.Process, now consensus.MonotonicTime)) {
	m.with(f)
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// run returns nil when ctx ends.
func (m *MemoryMember) run(ctx context.Context) error {
	ticker := time.NewTicker(memorycluster.TickInterval)
	defer ticker.Stop()
	allowStop := sync.OnceFunc(func() { close(m.mayStop) })
	for {
		step, err := m.tick(ctx)
		if err != nil {
			return nil // ctx has ended, or the server has failed, which closePorts reports
		}
		for _, q := range step.Ask {
			m.asking.Go(func() { m.ask(ctx, &q) })
		}
		switch {
		case step.Enter != nil:
			err = m.enter(step.Enter)
		case step.Leave != "":
			err = m.leave(step.Leave)
		case step.Stop:
			allowStop()
		case m.probes != nil:
			m.explainWait()
		}
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-m.wake:
		case <-ticker.C:
		}
	}
}

func (m *MemoryMember) tick(ctx context.Context) (memorycluster.Step, error) {
	tick := func(n *node.Node) (step memorycluster.Step) {
		m.with(func(p *memorycluster.Process, now consensus.MonotonicTime) { step = p.Tick(now, n) })
		return step
	}
	if s := m.server.Load(); s != nil {
		return onLoop(ctx, s, func() memorycluster.Step { return tick(s.replica.node) })
	}
	return tick(nil), nil
}

func (m *MemoryMember) ask(ctx context.Context, q *memorycluster.Question) {
	ctx, cancel := context.WithTimeout(ctx, q.Timeout)
	defer cancel()
	via := m.cfg.Credentials.JoinConfig(q.To, m.cfg.Names)
	via.Self = m.plan.Node()
	theirs, err := transport.Meet(ctx, via, &q.Presence)
	lookupFailed := errors.As(err, new(*net.DNSError))
	if err != nil && ctx.Err() != nil && !lookupFailed {
		err = fmt.Errorf("silent for %v", q.Timeout)
	}
	m.update(func(p *memorycluster.Process, now consensus.MonotonicTime) { p.Answered(now, q, theirs, err) })
}

// meet answers another process. If there is a node, it runs inside a round.
func (m *MemoryMember) meet(n *node.Node, theirs *peer.Presence) (own peer.Presence) {
	m.update(func(p *memorycluster.Process, now consensus.MonotonicTime) { own = p.Meet(now, n, theirs) })
	return own
}

func (m *MemoryMember) dialled(d peer.Dialler) {
	m.update(func(p *memorycluster.Process, now consensus.MonotonicTime) { p.Dialled(now, d) })
}

func (m *MemoryMember) openApplicant() (err error) {
	c := m.cfg
	c.inMemory = &memoryRole{owner: m}
	if m.probes, err = ServeProbes(c); err != nil {
		return err
	}
	m.explainWait()
	ports := c.applicantTransport(m.plan.Cluster, m.settings)
	ports.Meet = func(theirs *peer.Presence) peer.Presence { return m.meet(nil, theirs) }
	ports.Dialled = m.dialled
	if m.port, err = transport.ListenAsApplicant(ports, c.Log.Logger); err != nil {
		return errors.Join(portError(err), m.closePorts())
	}
	return nil
}

// closePorts ends the applicant or the server. No round runs afterwards.
func (m *MemoryMember) closePorts() error {
	if m.port != nil {
		m.port.Close()
	}
	if m.probes != nil {
		m.probes.Close()
	}
	m.port, m.probes = nil, nil
	if s := m.server.Load(); s != nil {
		defer m.server.Store(nil)
		return s.Stop()
	}
	return nil
}

func (m *MemoryMember) explainWait() {
	reason := m.status().WaitsFor
	if reason == "" {
		return // it is about to enter
	}
	if m.leftAs != "" {
		reason = fmt.Sprintf("it has left its cluster, because %s. A new one grants nothing for its first %v. Now: %s", m.leftAs, m.cfg.MaxLease, reason)
	}
	m.probes.Explain(reason)
	if m.cfg.Waiting != nil {
		m.cfg.Waiting(reason)
	}
}

// memoryRole is the part of a Config that only a MemoryMember sets.
type memoryRole struct {
	*memorycluster.Membership // nil for an applicant

	owner *MemoryMember
}

func (m *MemoryMember) enter(as *memorycluster.Membership) (err error) {
	cfg := m.cfg
	cfg.inMemory, cfg.Listed = &memoryRole{as, m}, as.List
	if cfg.Member, err = memberlist.FromList(m.plan.Cluster, m.plan.Hash(), as.Node, as.List); err != nil {
		return err
	}
	log := cfg.Log.With("cluster", m.plan.Cluster, "cluster_id", fmt.Sprintf("%x", as.List.Cluster), "node", as.Node)
	if as.List.Slot == 0 {
		log.Warn("founding a cluster in memory, which grants nothing until old leases must have ended", "grant_after", as.Founding.WaitingPeriod)
		if by := m.status().LongerWaitAskedBy; by != "" {
			log.Warn("another machine has a longer --max-lease or --grant-after, or has heard of one, which the new cluster waits for: "+
				"if that is a mistake, correct it, stop all machines, and only then start them again", "machine", by)
		}
	} else {
		log.Info("taking this machine's place in the cluster")
	}
	if err := m.closePorts(); err != nil {
		return err
	}
	s, err := Start(cfg)
	m.server.Store(s)
	return err
}

func (m *MemoryMember) leave(why string) error {
	m.cfg.Log.Warn("leaving the cluster and dropping this member's copy of its locks, to found or join the next", "reason", why)
	if err := m.closePorts(); err != nil {
		return err
	}
	m.leftAs = why
	m.update((*memorycluster.Process).Left)
	return m.openApplicant()
}

func (m *MemoryMember) status() (s memorycluster.Status) {
	m.with(func(p *memorycluster.Process, now consensus.MonotonicTime) { s = p.Status(now) })
	return s
}

// backend returns nil for a server that is no member in memory.
func (c *memoryRole) backend() *backend.Memory {
	if c == nil {
		return nil
	}
	return &backend.Memory{Status: c.owner.status, TokensAhead: tokensAhead}
}

func tokensAhead(token uint64) time.Duration {
	micros := (token - min(token, ClockSeed(0))) / tokensPerMicrosecond
	return time.Duration(min(micros, math.MaxInt64/1000)) * time.Microsecond
}

func (m *MemoryMember) notAMember() error {
	return errors.New("waiting to become a member: " + cmp.Or(m.status().WaitsFor, "starting"))
}

// Health is as for a Server. An applicant is alive, because a restart would not help it.
func (m *MemoryMember) Health(ctx context.Context) (alive bool, notReady error) {
	if s := m.server.Load(); s != nil {
		return s.Health(ctx)
	}
	return true, m.notAMember()
}

// Ready returns nil if this machine has its vote and a leader, or the reason why not.
func (m *MemoryMember) Ready(ctx context.Context) error {
	_, notReady := m.Health(ctx)
	return notReady
}

// Status returns what GET /status shows. It fails for an applicant.
func (m *MemoryMember) Status(ctx context.Context) (api.Status, error) {
	if s := m.server.Load(); s != nil {
		return s.Status(ctx)
	}
	return api.Status{}, m.notAMember()
}

// AwaitSafeStop tells the others that this member wants to stop, and returns once that cannot cost the quorum. It
// gives up after memorycluster.StopDelayMax, or when ctx ends. It is a full member meanwhile. Stop must follow.
func (m *MemoryMember) AwaitSafeStop(ctx context.Context) {
	m.update((*memorycluster.Process).BeginStop)
	// The process keeps that limit too, but only while rounds run.
	giveUp, explain := time.After(memorycluster.StopDelayMax), time.After(time.Second)
	for {
		select {
		case <-explain:
			m.cfg.Log.Warn("not stopping yet, because that could cost the quorum and all locks: waiting for other members to get their votes and reach each other "+
				"(signal again to stop now)", "at_most", memorycluster.StopDelayMax)
			continue
		case <-m.mayStop:
		case <-m.done:
		case <-giveUp:
		case <-ctx.Done():
		}
		return
	}
}

// Done is closed when the member has stopped or failed. Stop then returns the cause.
func (m *MemoryMember) Done() <-chan struct{} { return m.done }

// Stop is as for a Server. It does not ask whether the cluster can do without this member.
func (m *MemoryMember) Stop() error {
	m.with(func(p *memorycluster.Process, _ consensus.MonotonicTime) { p.ForceStop() })
	m.stop()
	<-m.done
	return m.err
}
