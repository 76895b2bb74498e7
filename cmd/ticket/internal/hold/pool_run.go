package hold

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/guard"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/pool"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/caller"
)

// poolJob connects a deviceSearch to the server, the checks and the user.
type poolJob struct {
	flags   *RunFlags
	globals *remote.Globals
	devices *deviceList
	notices notices
}

// lock is lockFlags.lock for a pool. It also exports the variables of the devices.
func (j poolJob) lock(signals <-chan os.Signal) (*client.Client, *client.Set, error) {
	var set *client.Set
	began, keys := time.Now(), j.devices.in()
	if !j.devices.hasEnoughGood() {
		if j.flags.wait() == 0 {
			return nil, nil, j.devices.tooFewGood()
		}
		keys = j.devices.first
	}
	arrival := new(caller.Arrival)
	j.flags.internal.Turn = &caller.Turn{Arrival: arrival} // for the pings; each acquire has its own
	c, err := j.flags.await(j.globals, j.globals.Out, keyList(strings.Join(keys, " ")), signals, acquirer{
		acquire: func(ctx context.Context, c *client.Client, wait time.Duration) (err error) {
			set, err = j.search(ctx, c, arrival, max(wait, 0))
			return err
		},
		undo:     func() error { return release(set.Lock) },
		ownsWait: true,
	})
	switch {
	case exit.ReasonOf(err) == exit.ReasonHeld:
		return nil, nil, j.explainRefusal(err)
	case err != nil:
		return nil, nil, err
	}
	export(variablesFor(j.devices.find(set.Keys())))
	// A person learns that the shell which follows holds devices, and a log that its wait is over.
	if j.globals.Out.HasAudience() || time.Since(began) >= firstWaitReport {
		j.report(fmt.Sprintf("holding %s until %s exits", strings.Join(set.Keys(), " "), output.Printable(j.flags.commandLine()[0])))
	}
	return c, set, nil
}

func (j poolJob) search(ctx context.Context, c *client.Client, arrival *caller.Arrival, wait time.Duration) (*client.Set, error) {
	s := deviceSearch{devices: j.devices, wait: wait, arrival: arrival, ping: c.Ping, report: j.report}
	s.acquire = func(ctx context.Context, ask deviceAsk) (deviceGrant, error) { return j.acquire(ctx, c, ask) }
	grant, err := s.run(ctx)
	if err != nil {
		return nil, err
	}
	held := grant.(*heldDevices)
	held.stopRenewing()
	return held.Set, nil
}

func (j poolJob) acquire(ctx context.Context, c *client.Client, ask deviceAsk) (deviceGrant, error) {
	ctx, cancel := context.WithTimeout(ctx, ask.wait+remote.LeaderAllowance)
	defer cancel()
	flags, keys := j.flags.lockFlags, keyList(strings.Join(ask.keys, " "))
	flags.Take = &ask.take
	flags.Wait = input.WaitTime(ask.wait)
	flags.wantedOfPool = ask.what
	flags.internal.Turn = ask.turn
	if ask.purpose == toRun && ask.wait > 0 {
		defer flags.showQueueing(j.globals.Out, c, keys, ask.since)()
	}
	set, err := flags.acquireSet(ctx, c, keys, ask.wait)
	if err != nil {
		return nil, err
	}
	checks := deviceCheck{flags: j.flags, lock: set.Lock, warn: j.notices.warn, limit: checkTimeLimit}
	return &heldDevices{Set: set, checks: checks, report: j.report, stopRenewing: renew(set.Lock)}, nil
}

// report is silent with --json, where a script expects only the error.
func (j poolJob) report(text string) {
	if !j.globals.JSON {
		j.notices.warn(text)
	}
}

// explainRefusal blames the holders only if the job could have run without them.
func (j poolJob) explainRefusal(held error) error {
	j.devices.readAgain()
	if !j.devices.hasEnoughGood() {
		return j.devices.tooFewGood()
	}
	return fmt.Errorf("%w%s", held, j.devices.withFaults(""))
}

// heldDevices is a deviceGrant of a real server.
type heldDevices struct {
	*client.Set
	checks       deviceCheck
	report       func(text string)
	stopRenewing func()
	guardDied    bool
}

// renew keeps a lock even with --no-keep, whose lease is meant for the command.
func renew(lock *client.Lock) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var holding sync.WaitGroup
	holding.Go(func() {
		_ = lock.Hold(ctx, func(held context.Context) error { // the next check notices a loss
			<-held.Done()
			return nil
		})
	})
	return func() {
		cancel()
		holding.Wait()
	}
}

func (h *heldDevices) check(ctx context.Context, devices pool.Devices) (map[string]*checkFailure, error) {
	if h.checks.flags.Check == nil {
		return nil, nil
	}
	failures, err := h.checks.runAll(ctx, devices)
	h.guardDied = errors.Is(err, guard.ErrGuardDied)
	return failures, err
}

func (h *heldDevices) giveBack() {
	h.stopRenewing()
	if h.guardDied { // survivors of the check get the rest of the lease
		return
	}
	if err := release(h.Lock); err != nil {
		h.report(err.Error())
	}
}
