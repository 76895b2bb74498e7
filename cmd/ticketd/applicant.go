package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"ticketing/consensus"
	"ticketing/internal/bootstrap"
	"ticketing/internal/clientenv"
	"ticketing/internal/memberaddr"
	"ticketing/internal/sleep"
	"ticketing/server"
	"ticketing/storage"
)

// This file is the part of "serve --members" that comes before there is a store.

const (
	// A new reason to wait is logged after reasonInterval at the earliest, since some errors differ each
	// time. The same reason is logged again after reasonReminder.
	reasonInterval = 2 * time.Second
	reasonReminder = time.Minute
)

// readMembers parses --members.
func (f *serveFlags) readMembers() (err error) {
	switch {
	case f.Members == "" && f.Address != os.Getenv("TICKETD_ADDRESS"): // the variable may be there for init and join
		return usage("--address requires --members")
	case f.Members == "":
		return nil
	case f.Cluster == "":
		return usage("--members requires --cluster")
	}
	if f.machines, err = bootstrap.ParseMachines(f.Members); err != nil {
		return usage("--members: %w (separate hosts with commas, and entries with ports with spaces)", err)
	}
	return checkClusterName(f.Cluster)
}

// isApplicant reports whether this machine must first found or join a cluster.
func (f *serveFlags) isApplicant(cfg *server.Config) bool {
	return f.machines != nil && !f.RequireStore && (f.Memory || cfg.LacksStore())
}

// awaitStore lets a machine without a store found or join a cluster. It returns context.Canceled
// if it is stopped before that.
func (f *serveFlags) awaitStore(cfg server.Config) error {
	if !f.isApplicant(&cfg) {
		return nil
	}
	cfg.Log.Info("there is no store yet, so this machine will found or join a cluster", "dir", cfg.DataDir, "members", f.machines.String())
	status := &waitStatus{log: cfg.Log.Logger, reason: "asking the other machines"}
	var jobs sync.WaitGroup
	defer jobs.Wait()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if n := newNotifier(status.health, cfg); n != nil {
		jobs.Go(func() { n.reportWait(ctx) })
	}

	plan, err := f.awaitPlan(ctx, &cfg, status)
	if err == nil {
		check := newLoopbackCheck(&cfg, plan, func() bool { return false })
		jobs.Go(func() { check.run(ctx) })
		err = server.Apply(ctx, cfg, plan, func() []string { return f.clientAddresses(cfg.Log.Logger) }, status.set)
	}
	if ctx.Err() != nil {
		return context.Canceled
	}
	return err
}

// newLoopbackCheck is for a machine that knows the others only from --members.
func newLoopbackCheck(cfg *server.Config, plan *bootstrap.Plan, ready func() bool) loopbackCheck {
	var others []string
	for _, m := range plan.Others() {
		others = append(others, m.Peer)
	}
	return loopbackCheck{realNetwork(cfg.Names), cfg.Own, others, cfg.Addresses, ready, cfg.Log.Logger}
}

// clientAddresses returns those in --secrets-dir. A server needs no such file, so a faulty one does not stop it.
func (f *serveFlags) clientAddresses(log *slog.Logger) []string {
	dir, err := clientenv.ReadFolder("--secrets-dir", f.SecretsDir)
	if err != nil {
		log.Warn("could not check whether these secrets belong to a running cluster", "error", err)
	}
	return dir.Addrs
}

// awaitPlan waits until this machine has one of the listed addresses, and puts that into cfg. It makes the
// checks of a member's start, so that the cluster gets no member that could not start.
func (f *serveFlags) awaitPlan(ctx context.Context, cfg *server.Config, status *waitStatus) (*bootstrap.Plan, error) {
	var probes *server.Probes
	var bound server.Addresses
	for {
		own, err := f.findSelf(ctx, realNetwork(cfg.Names))
		if err == nil {
			cfg.Own = own.Addresses
			err = f.checkMove(ctx, cfg, bound)
		}
		if err == nil {
			return &bootstrap.Plan{Cluster: f.Cluster, Machines: f.machines, Own: own, Store: consensus.StoreID(storage.NewID())}, nil
		}
		if !errors.As(err, new(lateError)) {
			return nil, err
		}
		if probes == nil {
			if probes, bound = f.earlyProbes(ctx, *cfg); probes != nil {
				defer probes.Close()
			}
		}
		if probes != nil {
			probes.Explain(err.Error())
		}
		status.set(err.Error())
		if !sleep.For(ctx, networkRetry) {
			return nil, ctx.Err()
		}
	}
}

// earlyProbes serves --http, if that is set, before the machine has its listed address. A liveness probe
// would otherwise restart it. It returns nil on any failure, which awaitPlan reports once the address is there.
func (f *serveFlags) earlyProbes(ctx context.Context, cfg server.Config) (*server.Probes, server.Addresses) {
	if f.HTTP == nil {
		return nil, server.Addresses{}
	}
	cfg.Addresses = server.Addresses{HTTP: *f.HTTP}
	if f.readCertificates(&cfg.Credentials, consensus.Addresses{}) == nil && f.checkNetwork(ctx, &cfg, realNetwork(cfg.Names)) == nil {
		if probes, err := server.ServeProbes(cfg); err == nil {
			return probes, cfg.Addresses
		}
	}
	return nil, server.Addresses{}
}

// findSelf returns this machine's entry in --members.
func (f *serveFlags) findSelf(ctx context.Context, n network) (bootstrap.Machine, error) {
	if f.Address != "" {
		own, err := f.machines.Find(f.Address)
		if err != nil {
			return own, usage("--address %w", err)
		}
		return own, nil
	}
	var local bootstrap.Machines
	reasons := []string{"no entry of --members has an address of this machine: add it to the list, or name its entry with --address"}
	ips := make([]net.IPAddr, len(f.machines))
	failures := make([]error, len(f.machines))
	var resolving sync.WaitGroup // all at once, because a name server that is down costs five seconds for each
	for i, m := range f.machines {
		resolving.Go(func() { ips[i], failures[i] = n.resolve(ctx, m.Peer) })
	}
	resolving.Wait()
	for i, m := range f.machines {
		if failures[i] != nil {
			reasons = append(reasons, failures[i].Error())
		} else if n.has(ips[i]) {
			local = append(local, m)
		}
	}
	switch len(local) {
	case 0:
		return bootstrap.Machine{}, lateError{errors.New(strings.Join(reasons, "; "))}
	case 1:
		return local[0], nil
	}
	return bootstrap.Machine{}, usage("several entries of --members are on this machine (%s): choose one with --address", local)
}

// warnOfOtherMembers logs a difference between --members and the stored list. It does no harm until a
// machine loses its store, and then goes by the flag.
func (f *serveFlags) warnOfOtherMembers(stored consensus.MemberList, log *slog.Logger) {
	if f.machines == nil || f.machines.Match(stored) {
		return
	}
	var entries []string
	for _, m := range stored.Members {
		entries = append(entries, memberaddr.Format(m.Addresses))
	}
	log.Warn("--members differs from the stored member list, which wins: update it on every machine once the membership change is done",
		"members", f.machines.String(), "stored", strings.Join(entries, " "))
}

// waitStatus tells the log and systemd why the machine is no member yet. It is safe for concurrent use.
type waitStatus struct {
	log *slog.Logger

	mu       sync.Mutex
	reason   string
	logged   string
	loggedAt time.Time
}

func (s *waitStatus) set(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reason = reason
	if age := time.Since(s.loggedAt); age >= reasonReminder || age >= reasonInterval && reason != s.logged {
		s.logged, s.loggedAt = reason, time.Now()
		level := slog.LevelWarn
		if reason == bootstrap.ReasonListening {
			level = slog.LevelInfo
		}
		s.log.Log(context.Background(), level, "waiting to become a member", "reason", reason)
	}
}

// health reports a waiting machine as alive, because a restart would not help it.
func (s *waitStatus) health(context.Context) (alive bool, notReady error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return true, errors.New("waiting to become a member: " + s.reason)
}
