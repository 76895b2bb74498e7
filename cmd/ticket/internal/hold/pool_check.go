package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/guard"
	"ticketing/cmd/ticket/internal/pool"
)

const checkTimeLimit = time.Minute

var errLostInCheck = exit.Error{Code: exit.NotAcquired, Err: fmt.Errorf("%w during --check", client.ErrLost)}

// checkFailure is how a check has failed.
type checkFailure struct {
	text     string
	exitCode int       // 0 or less unless the check has exited by itself
	isStuck  bool      // SIGKILL has not ended it, so each further check would leave another process behind
	at       time.Time // when the check ended
}

func (f *checkFailure) couldNotRun() bool {
	return f.exitCode == exit.CannotRun || f.exitCode == exit.NoCommand
}

// mayPass reports whether the failure can be that of a device which is rebooting.
func (f *checkFailure) mayPass() bool { return !f.isStuck && !f.couldNotRun() }

// deviceCheck runs --check for the devices of one grant.
type deviceCheck struct {
	flags *RunFlags
	lock  *client.Lock
	warn  func(text string)
	limit time.Duration // for each device
}

// runAll is deviceGrant.check. If ctx ends with errMainEnded, the check gets SIGTERM. It gets ticket's own signals anyway.
func (c deviceCheck) runAll(ctx context.Context, devices pool.Devices) (map[string]*checkFailure, error) {
	failures := map[string]*checkFailure{}
	for _, d := range devices {
		failure, err := c.run(ctx, d)
		if err != nil {
			return failures, err
		}
		if failure != nil {
			failure.at = time.Now()
		}
		failures[d.Key] = failure
	}
	if c.flags.NoKeep && c.lock.Keep(context.WithoutCancel(ctx)) != nil || c.lock.Err() != nil {
		return failures, errLostInCheck
	}
	return failures, nil
}

// stopBefore leaves time for renewals, which --stop-before need not do with --no-keep.
func (c deviceCheck) stopBefore(lease time.Duration) time.Duration {
	return min(c.flags.stopBefore(lease), lease/2)
}

// run returns nil if the device is good.
func (c deviceCheck) run(ctx context.Context, d pool.Device) (failure *checkFailure, err error) {
	variables := variablesFor(pool.Devices{d})
	variables["TICKET_TOKEN"] = strconv.FormatUint(c.lock.Token(), 10)
	defer export(variables)()
	// The job subscribes its channel to signals such as SIGWINCH, which must not end a later wait.
	forwarded := exit.CatchSignals()
	defer signal.Stop(forwarded)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	defer context.AfterFunc(ctx, func() {
		if context.Cause(ctx) == errMainEnded {
			forwarded <- syscall.SIGTERM
		}
	})()
	job := guard.Job{
		Path: "/bin/sh", Args: []string{"sh", "-c", "exec </dev/null >&2; " + *c.flags.Check},
		Lock: c.lock, StopBefore: c.stopBefore, Signals: forwarded,
		Leftovers: c.flags.leftovers(), Background: true, TimeLimit: c.limit,
		Warn: func(text string) { c.warn("--check of " + d.Key + ": " + text) },
	}
	result, err := job.Run()
	switch {
	case errors.Is(err, guard.ErrGuardDied):
		return nil, exit.Error{Code: exit.NotAcquired, Err: fmt.Errorf("--check: %w", err)}
	case result.Stuck != "": // whatever else has happened, the job must remember this
		return &checkFailure{text: result.Stuck, isStuck: true}, nil
	case result.Lost, errors.Is(err, guard.ErrTooLate):
		err = errLostInCheck
	case err != nil:
		err = notStarted(fmt.Errorf("--check: %w", err))
	case result.TimedOut && result.Status.Signaled():
		failure = &checkFailure{text: fmt.Sprint("killed after ", c.limit)}
	case result.Status != 0:
		failure = &checkFailure{text: describeStatus(result.Status), exitCode: result.Status.ExitStatus()}
	}
	return failure, cmp.Or(context.Cause(ctx), err)
}
