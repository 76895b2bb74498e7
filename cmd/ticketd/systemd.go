package main

import (
	"context"
	"log/slog"
	"os"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/time/rate"

	"ticketing/internal/sleep"
	"ticketing/server"
)

const (
	// Time between health checks, before and after the start is reported.
	startCheckInterval  = 20 * time.Millisecond
	healthCheckInterval = time.Second

	// A member waits this long for a leader before it reports its start anyway. The
	// first member of a cluster must start before the others can join it.
	leaderWaitElections = 4
	leaderWaitMax       = 10 * time.Second
)

// notifier reports the server's state to systemd (see sd_notify(3)).
type notifier struct {
	send       func(state string)
	health     func(context.Context) (alive bool, notReady error)
	interval   time.Duration // between health checks
	leaderWait time.Duration // 0 for a standalone server, which waits until it is ready
}

// notifySystemd reports on a running server until ctx ends. Without systemd it does
// nothing.
func notifySystemd(ctx context.Context, health func(context.Context) (alive bool, notReady error), cfg server.Config) {
	if n := newNotifier(health, cfg); n != nil {
		n.run(ctx)
	}
}

// newNotifier returns nil without systemd.
func newNotifier(health func(context.Context) (alive bool, notReady error), cfg server.Config) *notifier {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return nil
	}
	n := &notifier{send: systemdSender(cfg.Log.Logger), health: health, interval: healthCheckInterval}
	if cfg.Member != nil {
		n.leaderWait = min(leaderWaitElections*cfg.ElectionTimeout, leaderWaitMax)
	}
	if timeout, err := daemon.SdWatchdogEnabled(false); err != nil {
		cfg.Log.Warn("cannot read systemd's watchdog timeout", "error", err)
	} else if timeout > 0 {
		n.interval = min(n.interval, timeout/4)
	}
	return n
}

func systemdSender(log *slog.Logger) func(state string) {
	warning := rate.Sometimes{Interval: time.Minute}
	return func(state string) {
		if _, err := daemon.SdNotify(false, state); err != nil {
			warning.Do(func() { log.Warn("cannot notify systemd", "error", err) })
		}
	}
}

func (n *notifier) run(ctx context.Context) {
	defer n.reportStop()
	n.reportStart(ctx)
	n.reportHealth(ctx)
}

func (n *notifier) reportStop() { n.send(daemon.SdNotifyStopping + "\nSTATUS=stopping") }

// reportWait is run for a machine that waits to become a member. It reports the start at once, or
// a tool that starts one machine after the other would never get to the second.
func (n *notifier) reportWait(ctx context.Context) {
	n.send(daemon.SdNotifyReady)
	n.reportHealth(ctx)
}

func (n *notifier) reportHealth(ctx context.Context) {
	for sleep.For(ctx, n.interval) {
		alive, notReady := n.check(ctx)
		state := statusLine(notReady)
		if alive {
			state = daemon.SdNotifyWatchdog + "\n" + state
		}
		n.send(state)
	}
}

func (n *notifier) reportStart(ctx context.Context) {
	began := time.Now()
	for {
		_, notReady := n.check(ctx)
		if notReady == nil || n.leaderWait > 0 && time.Since(began) >= n.leaderWait {
			n.send(daemon.SdNotifyReady + "\n" + statusLine(notReady))
			return
		}
		if !sleep.For(ctx, startCheckInterval) {
			return
		}
	}
}

func (n *notifier) check(ctx context.Context) (alive bool, notReady error) {
	ctx, cancel := context.WithTimeout(ctx, n.interval)
	defer cancel()
	return n.health(ctx)
}

func statusLine(notReady error) string {
	if notReady != nil {
		return "STATUS=not ready: " + notReady.Error()
	}
	return "STATUS=ready"
}
