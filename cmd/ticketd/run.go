package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/VictoriaMetrics/metrics"
	"github.com/alecthomas/kong"

	"ticketing/admin"
	"ticketing/loop"
	"ticketing/storage"
)

// errLogged is a failure that has already been logged.
var errLogged = errors.New("failed")

// Run runs a server until it is stopped or fails.
func (f *serveFlags) Run(out *output, parsed *kong.Context) error {
	log := newLogger(out.stderr, f.LogFormat, f.LogLevel)
	warnOfSettings(parsed, log.Logger)
	c, err := f.check()
	if err != nil {
		return err
	}
	m, err := f.membership()
	if err != nil {
		return logged(log, err)
	}
	if err := c.readCertificates(f, m); err != nil {
		return err
	}
	p := resolvedConfig{c, m, f.addresses(m), f.StayOnVersion, f.ElectionTimeout}
	if err := p.at.check(c); err != nil {
		return err
	}
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP) // before the wait, which a reload must not end
	signal.Ignore(syscall.SIGPIPE)        // the server outlives the reader of its log
	if err = f.awaitAddresses(&p, realNetwork(), log.Logger); err == nil {
		err = f.run(p, reload, log)
	} else if errors.Is(err, context.Canceled) {
		err = nil // stopped while it waited
	}
	if errors.As(err, new(usageError)) {
		return err
	}
	if err != nil {
		return logged(log, err)
	}
	log.Info("stopped")
	return nil
}

func logged(log *logger, err error) error {
	log.Error("ticketd exiting", "error", err)
	return errLogged
}

// resolvedConfig combines the flags with the member list in the store.
type resolvedConfig struct {
	validatedFlags
	member *membership // nil: a standalone server
	at     addresses

	stayOnVersion   bool
	electionTimeout time.Duration
}

func (f *serveFlags) run(p resolvedConfig, reload <-chan os.Signal, log *logger) error {
	defer allocGCBallast()()
	ctx, stop := stopContext(log)
	defer stop()
	slog.SetDefault(log.Logger) // for libraries that use package log
	f.logStartup(&p, log.Logger)
	limitHeap(ctx, memlimit.FromCgroup, log.Logger)
	src := &source{set: metrics.NewSet(), log: log, started: time.Now(), member: p.member}
	src.monitor = admin.NewMonitor(src.status)
	go src.monitor.Run(ctx.Done())
	go p.watch(src.set, log.Logger).Run(ctx.Done(), reload)
	web, err := f.serveHTTP(p, src, log.Logger)
	if err != nil {
		return err
	}
	defer web.close()
	replica, err := openReplica(f, p.member, log)
	if err != nil {
		return err
	}
	raiseProcs(wantedProcs(p.ioLoops, f.Memory))
	server, err := loop.Start(p.loopConfig(replica, src.set, log.Logger))
	if err != nil {
		return errors.Join(portError(err), replica.close())
	}
	src.running.Store(&runningServer{replica, server})
	log.Info("ready", "listen", addrOrNone(server.Addr()), "tls", addrOrNone(server.AddrTLS()),
		"listen3", addrOrNone(server.AddrWire3()), "listen3_tls", addrOrNone(server.AddrWire3TLS()), "http", addrOrNone(web.httpAddr),
		"https", addrOrNone(web.httpsAddr), "max_conns", p.maxConns, "io_loops", p.ioLoops)

	go warnAboutTokens(ctx, src.running.Load(), f.TokenFloor, log.Logger)
	go notifySystemd(ctx, src, f.ElectionTimeout)
	go checkLoopback(ctx, &p, src)
	select {
	case <-server.Done():
		stop()
		web.gateway.Stop()
	case <-ctx.Done():
		src.stopping.Store(true)
		began := time.Now()
		web.gateway.Stop()
		server.Drain(time.Since(began))
		<-server.Done()
	}
	src.running.Store(nil)
	web.close()
	return errors.Join(server.Err(), replica.close())
}

// logStartup logs the mode, and the settings that could surprise an operator.
func (f *serveFlags) logStartup(p *resolvedConfig, log *slog.Logger) {
	log.Info("starting ticketd", "version", version, "pid", os.Getpid())
	switch {
	case f.Insecure && f.AuthTokenFile == "":
		log.Warn("running with --insecure and no --auth-token-file: anyone who can reach this server can acquire and release any lock")
	case f.Insecure && p.member != nil && f.ClusterSecretFile == "":
		log.Warn("running with --insecure and no --cluster-secret-file: anyone who can reach the peer port can pose as a member")
	case f.RightsFile != "" && f.AuthTokenFile != "":
		log.Warn("secrets in --auth-token-file have all rights for all keys, unless --rights-file lists them too")
	}
	if m := p.member; m != nil {
		log.Info("running as a cluster member", "cluster", m.cluster, "node", m.self, "members", len(m.members), "store", storage.ID(m.store).String())
	}
	if f.Memory {
		log.Warn("running with --memory: all locks are lost when the process exits")
	} else {
		log.Info("using data directory", "dir", f.DataDir)
	}
	if f.ReleaseOnDisconnect {
		log.Warn("locks are released on disconnect (--release-on-disconnect); published clients sometimes close healthy connections")
	}
	if f.WaitZero == "block" {
		log.Info("an acquire with wait=0 waits forever (--wait-zero=block)")
	}
}

func (p *resolvedConfig) loopConfig(r *replica, set *metrics.Set, log *slog.Logger) loop.Config {
	cfg := loop.Config{
		Sequencer:   r.node,
		WriteOnLoop: p.member == nil,
		Listen:      p.at.listen,
		ListenTLS:   p.at.tls,
		Wire3:       p.wire3(),
		Transport:   p.transportConfig(),
		Auth:        loopAuth(p.clients),
		MaxConns:    p.maxConns,
		IOLoops:     p.ioLoops,
		Limits:      loop.DefaultLimits(),
		Log:         log,
		Metrics:     set,
		Clock:       r.clock,
	}
	if p.at.tls != "" || p.at.wire3TLS != "" { // else a certificate is for --listen-https alone
		cfg.TLS = configOf(p.tls)
	}
	if r.store != nil {
		cfg.Store = r.store
	}
	return cfg
}

// portError adds advice to an error from binding an address.
func portError(err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w: stop the process that uses it, or choose another address", err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w: choose a port above 1023, or give the program CAP_NET_BIND_SERVICE", err)
	}
	return err
}

// addrOrNone formats an address for the log.
func addrOrNone(a net.Addr) string {
	if a == nil {
		return "none"
	}
	return a.String()
}
