package main

import (
	"context"
	"errors"
	"sync/atomic"

	"ticketing/server"
)

// This file is "serve --members --memory".

func (f *serveFlags) isMemberInMemory() bool { return f.Memory && f.Cluster != "" }

// checkInMemory refuses the flags that do not fit. Package server has the other conditions.
func (f *serveFlags) checkInMemory(cfg *server.Config) error {
	switch {
	case f.machines == nil:
		return usage("--cluster with --memory requires --members: there is no store that could name them")
	case f.Peer != nil:
		return usage("--peer cannot be combined with --memory: the addresses are those of --members, and a machine moves by its DNS name")
	}
	err := server.CheckInMemory(cfg, f.machines)
	if errors.As(err, new(server.ConfigError)) {
		return usageError{err}
	}
	return err
}

// serveInMemory runs a member in memory until a signal comes or it fails. It returns context.Canceled if it is
// stopped before it has its address.
func (f *serveFlags) serveInMemory(cfg *server.Config) error {
	status := &waitStatus{log: cfg.Log.Logger, reason: "asking the other machines"}
	cfg.Waiting = status.set
	var member atomic.Pointer[server.MemoryMember]
	ctx, stop := stopContextAfter(cfg.Log, func(ctx context.Context) {
		if m := member.Load(); m != nil {
			m.AwaitSafeStop(ctx)
		}
	})
	defer stop()
	defer f.prepareProcess(ctx, cfg)()
	health := func(ctx context.Context) (alive bool, notReady error) {
		if m := member.Load(); m != nil {
			return m.Health(ctx)
		}
		return status.health(ctx)
	}
	if n := newNotifier(health, *cfg); n != nil {
		go func() {
			n.reportWait(ctx)
			n.reportStop()
		}()
	}

	plan, err := f.awaitPlan(ctx, cfg, status)
	if err != nil {
		return err
	}
	m, err := server.StartInMemory(*cfg, plan)
	if err != nil {
		return err
	}
	member.Store(m)
	go newLoopbackCheck(cfg, plan, func() bool { return m.Ready(ctx) == nil }).run(ctx)
	select {
	case <-ctx.Done():
	case <-m.Done():
	}
	stop() // puts a time limit on Stop, as a signal does
	return m.Stop()
}
