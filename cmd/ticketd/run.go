package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/alecthomas/kong"

	"ticketing/internal/logqueue"
	"ticketing/internal/memberlist"
	"ticketing/server"
	"ticketing/storage"
)

// errLogged is a failure that has already been logged.
var errLogged = errors.New("failed")

// Run runs a server until it is stopped or fails. cfg has the defaults, which the flags override.
func (f *serveFlags) Run(out *output, parsed *kong.Context, cfg *server.Config) error {
	log := logqueue.NewLogger(out.stderr, f.LogFormat, f.LogLevel)
	warnOfSettings(parsed, log.Logger)
	cfg.Log, cfg.Exit = log, func() { exit(log) }
	if err := f.configure(cfg); err != nil {
		return err
	}
	reload := make(chan os.Signal, 1)
	cfg.Reload = reload
	signal.Notify(reload, syscall.SIGHUP) // before the wait, which a reload must not end
	signal.Ignore(syscall.SIGPIPE)        // the server outlives the reader of its log
	err := f.awaitAddresses(cfg, realNetwork(), log.Logger)
	if err == nil {
		err = f.serve(cfg)
	} else if errors.Is(err, context.Canceled) {
		err = nil // stopped while it waited
	}
	switch {
	case errors.As(err, new(usageError)), errors.As(err, new(server.ConfigError)):
		return usageError{err}
	case err != nil:
		return logged(log, err)
	}
	log.Info("stopped")
	return nil
}

func logged(log *logqueue.Logger, err error) error {
	log.Error("ticketd exiting", "error", err)
	return errLogged
}

// serve tunes the process, and runs a server in it until a signal comes or the server fails.
func (f *serveFlags) serve(cfg *server.Config) error {
	defer allocGCBallast()()
	log := cfg.Log.Logger
	ctx, stop := stopContext(cfg.Log)
	defer stop()
	slog.SetDefault(log) // for libraries that use package log
	f.logStartup(cfg.Member, log)
	limitHeap(ctx, memlimit.FromCgroup, log)
	raiseProcs(wantedProcs(cfg.IOLoops, cfg.Memory))
	s, err := server.Start(*cfg)
	if err != nil {
		return err
	}
	go notifySystemd(ctx, s, cfg)
	go checkLoopback(ctx, s, cfg)
	select {
	case <-s.Done():
		stop() // puts a time limit on Stop, as a signal does
	case <-ctx.Done():
	}
	return s.Stop()
}

// logStartup logs the mode, and the settings that could surprise an operator.
func (f *serveFlags) logStartup(m *memberlist.List, log *slog.Logger) {
	log.Info("starting ticketd", "version", version, "pid", os.Getpid())
	switch {
	case f.Insecure && f.AuthTokenFile == "":
		log.Warn("running with --insecure and no --auth-token-file: anyone who can reach this server can acquire and release any lock")
	case f.Insecure && m != nil && f.ClusterSecretFile == "":
		log.Warn("running with --insecure and no --cluster-secret-file: anyone who can reach the peer port can pose as a member")
	case f.RightsFile != "" && f.AuthTokenFile != "":
		log.Warn("secrets in --auth-token-file have all rights for all keys, unless --rights-file lists them too")
	}
	if m != nil {
		log.Info("running as a cluster member", "cluster", m.Cluster, "node", m.Self, "members", len(m.Members), "store", storage.ID(m.Store).String())
	}
	if f.Memory {
		log.Warn("running with --memory: all locks are lost when the process exits")
	} else {
		log.Info("using data directory", "dir", f.DataDir)
	}
	if f.ReleaseOnDisconnect {
		log.Warn("locks are released on disconnect (--release-on-disconnect), so a lock may end before its holder's deadline; third-party clients sometimes close healthy connections")
	}
	if f.WaitZero == "block" {
		log.Info("an acquire with wait=0 waits forever (--wait-zero=block)")
	}
}
