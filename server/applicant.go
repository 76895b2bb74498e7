package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/internal/bootstrap"
	"ticketing/internal/handshakes"
	"ticketing/internal/memberaddr"
	"ticketing/internal/memberlist"
	"ticketing/internal/sleep"
	"ticketing/loop/transport"
	"ticketing/proto/peer"
	"ticketing/server/internal/backend"
	"ticketing/storage"
)

const (
	// applyInterval is the pause between two attempts to become a member.
	applyInterval = 500 * time.Millisecond
	// joinTimeout ends an attempt to join, so that the applicant looks at the other machines again.
	// The next attempt goes on where this one has ended.
	joinTimeout = 5 * time.Second
	// neighboursTimeout is the most by which neighbours that do not answer delay a founding.
	neighboursTimeout = 4 * time.Second
)

// applicant is a machine that has no store yet, and tries to become a member.
type applicant struct {
	cfg             *Config
	plan            *bootstrap.Plan
	clientAddresses func() []string
	port            *transport.ApplicantPort
	opened          time.Time // the port
	diallers        recentDiallers
	joins           int // attempts so far
}

// Apply founds or joins a cluster, as package bootstrap decides, and returns nil once cfg.DataDir has
// a store. It tries until ctx ends, and calls waiting after each attempt that has failed. Meanwhile
// only the peer port and the HTTP ports are open, and nothing is granted. clientAddresses returns
// those in the secrets directory, and is called before each attempt to found.
func Apply(ctx context.Context, cfg Config, plan *bootstrap.Plan, clientAddresses func() []string, waiting func(reason string)) error {
	if err := cfg.complete(); err != nil {
		return err
	}
	probes, err := ServeProbes(cfg)
	if err != nil {
		return err
	}
	defer probes.Close()
	a := applicant{cfg: &cfg, plan: plan, clientAddresses: clientAddresses}
	if err := a.open(); err != nil {
		return err
	}
	defer a.port.Close()

	neighbours := plan.Neighbours(clientAddresses())
	for cfg.LacksStore() { // a disk that is mounted late brings its store along
		a.lookUpNeighbours(neighbours) // in each pass, because their addresses may change during a long wait
		reason, err := a.attempt(ctx)
		if errors.Is(err, storage.ErrExists) { // it has been mounted during the attempt
			return nil
		}
		if reason == "" {
			return err
		}
		if ctx.Err() == nil {
			probes.Explain(reason)
			waiting(reason)
		}
		if !sleep.For(ctx, applyInterval) {
			return ctx.Err()
		}
	}
	return nil
}

// Probes are the HTTP ports of a machine that has no store. /healthz passes, and what needs a node fails.
type Probes struct {
	web  *web
	stop chan struct{}
}

// ServeProbes opens the HTTP ports, and reloads cfg.Credentials until Close.
func ServeProbes(cfg Config) (*Probes, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	set, log := metrics.NewSet(), cfg.Log.Logger
	b := backend.New(backend.Config{Version: cfg.Version, Log: cfg.Log, Metrics: set, Clients: cfg.Credentials.Clients, Memory: cfg.inMemory.backend()})
	p := &Probes{web: newWeb(&cfg, b, set, handshakes.NewQueue(cfg.HandshakeSlots, set, log)), stop: make(chan struct{})}
	go cfg.Credentials.watcher(set, log).Run(p.stop, cfg.Reload)
	if err := p.web.listen(); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// Explain sets the reason with which requests fail.
func (p *Probes) Explain(reason string) { p.web.backend.ExplainStart(reason) }

// Close returns when the ports are free.
func (p *Probes) Close() {
	close(p.stop)
	p.web.gateway.Stop()
	p.web.close()
}

// LacksStore reports whether DataDir is missing or empty. Anything else in it is for Start to judge.
func (c *Config) LacksStore() bool {
	_, err := storage.Identify(c.DataDir, c.storeOptions())
	return errors.Is(err, storage.ErrMissing)
}

func (c *Config) storeOptions() storage.Options {
	return storage.Options{FS: c.FS, Logger: c.Log.Logger}
}

// open first tries the data directory, or the cluster would get a member that cannot have a store. It does
// not keep the directory reserved: that would not cover a disk that is mounted there meanwhile.
func (a *applicant) open() error {
	c := a.cfg
	dir, err := storage.Reserve(c.DataDir, c.storeOptions())
	if err == nil {
		err = dir.Close()
	}
	if err != nil && !errors.Is(err, storage.ErrExists) {
		return err
	}
	ports := c.applicantTransport(a.plan.Cluster, a.plan.Hash())
	ports.Dialled = func(d peer.Dialler) { a.diallers.note(d, time.Now()) }
	a.port, err = transport.ListenAsApplicant(ports, c.Log.Logger)
	a.opened = time.Now()
	return portError(err)
}

// applicantTransport configures the peer port of an applicant, whose settings have that hash.
func (c *Config) applicantTransport(cluster string, hash [32]byte) *transport.Config {
	self := func() peer.Identity {
		return peer.Identity{Cluster: cluster, Config: hash, Secrets: c.Credentials.ClusterSecrets.Get()}
	}
	return &transport.Config{Self: self, TLS: configOf(c.Credentials.PeerTLS), Listen: c.Names.ForListener(c.Addresses.Peer), ElectionTimeout: c.ElectionTimeout}
}

// attempt creates the store, or says what it waits for. An error is one that waiting cannot mend.
func (a *applicant) attempt(ctx context.Context) (reason string, err error) {
	switch d := a.plan.Decide(a.survey(ctx), a.diallers.list(time.Now())); {
	case d.Wait != "" && !d.AwaitsDial:
		return d.Wait, nil
	case time.Since(a.opened) < bootstrap.ListenTime && (d.Join == nil || !d.Join.InPlace): // these decisions rest on not being dialled
		return bootstrap.ReasonListening, nil
	case d.Wait != "":
		return d.Wait, nil
	case d.Found != nil:
		if reason := a.plan.CheckNeighbours(a.askNeighbours(ctx)); reason != "" || ctx.Err() != nil {
			return reason, ctx.Err()
		}
		return "", a.found(d.Found)
	default:
		return a.join(ctx, d)
	}
}

// survey asks all other machines at once.
func (a *applicant) survey(ctx context.Context) []bootstrap.Report {
	others := a.plan.Others()
	reports := make([]bootstrap.Report, len(others))
	var asking sync.WaitGroup
	for i, m := range others {
		asking.Go(func() { reports[i] = a.ask(ctx, m) })
	}
	asking.Wait()
	return reports
}

func (a *applicant) ask(ctx context.Context, m bootstrap.Machine) bootstrap.Report {
	member, err := transport.Describe(ctx, a.cfg.Credentials.JoinConfig(m.Peer, a.cfg.Names))
	if other, ok := errors.AsType[*peer.ApplicantError](err); ok {
		return bootstrap.Report{Machine: m, Cluster: other.Cluster, Hash: other.Config}
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err // the rest names ports that differ each time
	}
	if err != nil {
		return bootstrap.Report{Machine: m, Err: err}
	}
	return reportOf(m, member)
}

func reportOf(m bootstrap.Machine, member transport.Joined) bootstrap.Report {
	return bootstrap.Report{Machine: m, Cluster: member.Cluster, Hash: member.Config, List: member.List, Store: member.Store, Forming: member.Forming}
}

// lookUpNeighbours does not wait. A lookup can take longer than neighboursTimeout, and a running cluster would then be overlooked.
func (a *applicant) lookUpNeighbours(neighbours []string) {
	for _, address := range neighbours {
		a.cfg.Names.Prepare(address)
	}
}

// askNeighbours returns the reports of those that have a store, and answer in time. The others may be gone for good.
func (a *applicant) askNeighbours(ctx context.Context) []bootstrap.Report {
	ctx, cancel := context.WithTimeout(ctx, neighboursTimeout)
	defer cancel()
	neighbours := a.plan.Neighbours(a.clientAddresses())
	reports := make([][]bootstrap.Report, len(neighbours))
	var asking sync.WaitGroup
	for i, address := range neighbours {
		asking.Go(func() {
			for _, member := range transport.DescribeAll(ctx, a.cfg.Credentials.JoinConfig(address, a.cfg.Names)) {
				own, _ := member.List.Member(member.Self)
				reports[i] = append(reports[i], reportOf(bootstrap.Machine{Name: cmp.Or(own.Peer, address)}, member))
			}
		})
	}
	asking.Wait()
	return slices.Concat(reports...)
}

func (a *applicant) found(founders *memberlist.List) error {
	c := a.cfg
	c.Log.Info("founding a cluster, because none of the machines belongs to one", "cluster", founders.Cluster, "node", founders.Self)
	return founders.CreateStore(c.FS, c.DataDir)
}

// rehearse makes sure that the disk can take a store. A process that joined and then failed would be
// restarted with a new store ID, and change the members again each time.
func (a *applicant) rehearse() error {
	dir, err := storage.Reserve(a.cfg.DataDir, a.cfg.storeOptions())
	if err != nil {
		return err
	}
	return errors.Join(dir.Rehearse(), dir.Close())
}

// join asks another member each time, because one may be cut off from the leader.
func (a *applicant) join(ctx context.Context, d bootstrap.Decision) (reason string, err error) {
	if a.joins == 0 {
		if err := a.rehearse(); err != nil {
			return "", err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	a.joins++
	waitingFor := "the leader"
	joined, err := transport.Join(ctx, a.cfg.Credentials.JoinConfig(d.Via[a.joins%len(d.Via)], a.cfg.Names), *d.Join, func(what string) { waitingFor = what })
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Sprintf("the join waits for %s. Start the members that are down. Only if a majority of the stores is lost for good, %s",
			waitingFor, bootstrap.RepairMajority), nil
	case err != nil:
		return "could not join: " + err.Error(), nil
	}
	m, err := memberlist.FromList(joined.Cluster, joined.Config, joined.Node, joined.List)
	if err != nil {
		return "", err
	}
	a.cfg.Log.Info("joined the cluster", "cluster", m.Cluster, "node", m.Self,
		"addresses", memberaddr.Format(m.Own().Addresses), "replaces_a_voter", m.Own().Replacing)
	for _, advice := range memberlist.ClientAdvice(d.List, joined.List) {
		a.cfg.Log.Warn("clients may need new settings", "advice", advice)
	}
	return "", m.CreateStore(a.cfg.FS, a.cfg.DataDir)
}
