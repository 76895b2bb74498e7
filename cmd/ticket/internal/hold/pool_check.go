package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/guard"
	"ticketing/cmd/ticket/internal/pool"
	"ticketing/internal/caller"
)

const checkTimeLimit = time.Minute

var errLostInCheck = exit.Error{Code: exit.NotAcquired, Err: fmt.Errorf("%w during --check", client.ErrLost)}

// deviceCheck runs --check for the devices of one grant.
type deviceCheck struct {
	flags   *RunFlags
	lock    *client.Lock
	signals chan os.Signal // those that end the wait
	warn    func(text string)
	limit   time.Duration // for each device
}

// runAll returns, by key, how each check has ended that has failed. It renews the lease even with --no-keep,
// whose lease is meant for the command. When ctx is done, the check gets SIGTERM, and keeps the lock until it has ended.
func (c deviceCheck) runAll(ctx context.Context, devices pool.Devices) (failures map[string]string, err error) {
	failures = map[string]string{}
	loss := c.lock.Hold(caller.StopBefore(context.Background(), c.stopBefore), func(held context.Context) error {
		for _, d := range devices {
			var failure string
			if failure, err = c.run(ctx, d); err != nil {
				return nil
			}
			if failure != "" {
				failures[d.Key] = failure
			}
		}
		if c.flags.NoKeep {
			return c.lock.Keep(held)
		}
		return nil
	})
	if err == nil && loss != nil {
		err = errLostInCheck
	}
	return failures, err
}

// stopBefore leaves time for renewals, which --stop-before need not do with --no-keep.
func (c deviceCheck) stopBefore(lease time.Duration) time.Duration {
	return min(c.flags.stopBefore(lease), lease/2)
}

// run returns "" if the device is good.
func (c deviceCheck) run(ctx context.Context, d pool.Device) (failure string, err error) {
	variables := variablesFor(pool.Devices{d})
	variables["TICKET_TOKEN"] = strconv.FormatUint(c.lock.Token(), 10)
	defer export(variables)()
	// The job subscribes its channel to signals such as SIGWINCH, which must not end a later wait.
	forwarded := exit.CatchSignals()
	defer signal.Stop(forwarded)
	if err := c.interruption(); err != nil {
		return "", err
	}
	defer context.AfterFunc(ctx, func() { forwarded <- syscall.SIGTERM })()
	job := guard.Job{
		Path: "/bin/sh", Args: []string{"sh", "-c", "exec </dev/null >&2; " + *c.flags.Check},
		Lock: c.lock, StopBefore: c.stopBefore, Signals: forwarded,
		EndLeftovers: c.flags.endsLeftovers(), Background: true, TimeLimit: c.limit,
		Warn: func(text string) { c.warn("--check of " + d.Key + ": " + text) },
	}
	result, err := job.Run()
	switch {
	case errors.Is(err, guard.ErrGuardDied):
		return "", exit.Error{Code: exit.NotAcquired, Err: fmt.Errorf("--check: %w", err)}
	case result.Lost, errors.Is(err, guard.ErrTooLate):
		err = errLostInCheck
	case err != nil:
		err = notStarted(fmt.Errorf("--check: %w", err))
	case result.TimedOut && result.Status.Signaled():
		failure = fmt.Sprint("killed after ", c.limit)
	case result.Status != 0:
		failure = describeStatus(result.Status)
	}
	return failure, cmp.Or(c.interruption(), ctx.Err(), err)
}

// interruption returns an error if ticket has got a signal that ends the wait.
func (c deviceCheck) interruption() error {
	if pending := guard.Pending(c.signals); len(pending) > 0 {
		return endedBy(pending[0])
	}
	return nil
}
