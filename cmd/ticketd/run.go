package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/alecthomas/kong"

	"ticketing/internal/logqueue"
	"ticketing/internal/memberaddr"
	"ticketing/server"
	"ticketing/storage"
)

// errLogged is a failure that has already been logged.
var errLogged = errors.New("failed")

// errRetired is a server.RetiredError that has already been logged.
var errRetired = errors.New("retired")

// Run runs a server until it is stopped or fails. cfg has the defaults, which the flags override.
func (f *serveFlags) Run(out *output, parsed *kong.Context, cfg *server.Config) error {
	log := logqueue.NewLogger(out.stderr, f.LogFormat, f.LogLevel)
	warnOfSettings(parsed, log.Logger)
	cfg.Log, cfg.Exit, cfg.Flags = log, func() { exit(log) }, flagValues(parsed)
	if err := f.configure(cfg); err != nil {
		return err
	}
	reload := make(chan os.Signal, 1)
	cfg.Reload = reload
	signal.Notify(reload, syscall.SIGHUP) // before the wait, which a reload must not end
	signal.Ignore(syscall.SIGPIPE)        // the server outlives the reader of its log
	serve := f.awaitAndServe
	if f.isMemberInMemory() {
		serve = f.serveInMemory
	}
	err := serve(cfg)
	if errors.Is(err, context.Canceled) {
		err = nil // stopped while it waited
	}
	switch {
	case errors.As(err, new(usageError)), errors.As(err, new(server.ConfigError)):
		return usageError{err}
	case errors.As(err, new(server.RetiredError)):
		log.Error("ticketd exiting", "error", err)
		return errRetired
	case err != nil:
		log.Error("ticketd exiting", "error", err)
		return errLogged
	}
	log.Info("stopped")
	return nil
}

// flagValues returns the value of each flag of the command, wherever it has come from.
func flagValues(parsed *kong.Context) map[string]string {
	values := map[string]string{}
	for _, flag := range parsed.Selected().Flags {
		if value := reflect.Indirect(flag.Target); value.IsValid() { // else it is an optional one that was not given
			values[flag.Name] = fmt.Sprint(value)
		}
	}
	return values
}

// awaitAndServe returns context.Canceled if it is stopped before it has its store and its addresses.
func (f *serveFlags) awaitAndServe(cfg *server.Config) error {
	if err := f.awaitStore(*cfg); err != nil {
		return err
	}
	if err := f.configureAddresses(cfg); err != nil {
		return err
	}
	if err := f.awaitAddresses(cfg, realNetwork(cfg.Names), cfg.Log.Logger); err != nil {
		return err
	}
	return f.serve(cfg)
}

// prepareProcess logs the start and tunes the runtime. Call done once the server has stopped.
func (f *serveFlags) prepareProcess(ctx context.Context, cfg *server.Config) (done func()) {
	done = allocGCBallast()
	log := cfg.Log.Logger
	slog.SetDefault(log) // for libraries that use package log
	f.logStartup(cfg, log)
	limitHeap(ctx, orMemoryHigh(memlimit.FromCgroup, os.DirFS("/")), log)
	raiseProcs(wantedProcs(cfg.IOLoops, cfg.Memory))
	return done
}

// serve runs a server until a signal comes or the server fails.
func (f *serveFlags) serve(cfg *server.Config) error {
	log := cfg.Log.Logger
	ctx, stop := stopContext(cfg.Log)
	defer stop()
	defer f.prepareProcess(ctx, cfg)()
	s, err := server.Start(*cfg)
	if err != nil {
		return err
	}
	var current atomic.Pointer[server.Server]
	current.Store(s)
	go notifySystemd(ctx, func(ctx context.Context) (bool, error) { return current.Load().Health(ctx) }, *cfg)
	for {
		next := f.watch(ctx, s, *cfg)
		if next == nil {
			stop() // puts a time limit on Stop, as a signal does
			return s.Stop()
		}
		log.Info("this member has new addresses; starting again on them", "addresses", memberaddr.Format(next.Own))
		if err := s.Stop(); err != nil || ctx.Err() != nil {
			return err
		}
		if s, err = server.Start(*next); err != nil {
			return err
		}
		cfg = next
		current.Store(s)
	}
}

// watch returns nil when ctx or the server ends, or the new configuration of a member that has moved.
func (f *serveFlags) watch(ctx context.Context, s *server.Server, cfg server.Config) *server.Config {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	moved := make(chan *server.Config, 1)
	if cfg.Member != nil {
		go checkLoopback(ctx, s, &cfg)
		go func() { moved <- f.awaitMove(ctx, s, cfg) }()
	}
	select {
	case next := <-moved:
		return next
	case <-s.Done():
	case <-ctx.Done():
	}
	return nil
}

// logStartup logs the mode, and the settings that could surprise an operator.
func (f *serveFlags) logStartup(cfg *server.Config, log *slog.Logger) {
	m := cfg.Member
	log.Info("starting ticketd", "version", version, "pid", os.Getpid())
	if runtime.GOOS != "linux" {
		log.Warn("this build is for development: run production servers on Linux", "system", runtime.GOOS)
	}
	switch {
	case f.Insecure && f.AuthTokenFile == "":
		log.Warn("running with --insecure and no --auth-token-file: anyone who can reach this server can acquire and release any lock")
	case f.Insecure && (m != nil || f.isMemberInMemory()) && f.ClusterSecretFile == "":
		log.Warn("running with --insecure and no --cluster-secret-file: anyone who can reach the peer port can pose as a member")
	}
	if f.AllowPlainHTTP {
		log.Warn("running with --allow-plain-http: whoever can read the traffic of --http sees the secrets and tokens of lock calls")
	}
	if m != nil {
		log.Info("running as a cluster member", "cluster", m.Cluster, "node", m.Self, "members", len(cfg.Listed.Members), "store", storage.ID(m.Store).String())
		f.warnOfOtherMembers(cfg.Listed, log)
	}
	if f.Peer != nil {
		log.Warn("--peer overrides the member list until that changes: correct the list with \"ticket member set\", then remove the flag", "peer", strings.Join(f.Peer, " "))
	}
	switch {
	case f.isMemberInMemory():
		log.Info("running as a cluster member with --memory: all locks are lost if a majority of the members ends at once",
			"cluster", f.Cluster, "members", f.machines.String(), "max_lease", f.MaxLease)
	case f.Memory:
		log.Warn("running with --memory: all locks are lost when the process exits")
	default:
		log.Info("using data directory", "dir", f.DataDir)
	}
	if f.ReleaseOnDisconnect {
		log.Warn("locks are released on disconnect (--release-on-disconnect), so a lock may end before its holder's deadline; third-party clients sometimes close healthy connections")
	}
	if f.WaitZero == "block" {
		log.Info("an acquire with wait=0 waits forever (--wait-zero=block)")
	}
}
