package hold

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/guard"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/look"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/sleep"
)

const (
	// rereadEvery is how often a waiting job reads its pool's file.
	rereadEvery = 2 * time.Second
	// The pause before failed devices are tried again doubles, because each try reserves good devices too.
	firstRetryPause = 2 * time.Second
	lastRetryPause  = time.Minute
	// queuedRetryPause is that pause for a job that waits in the queue for the other devices.
	queuedRetryPause = 30 * time.Second
)

var (
	// errAskAgain ends a round without ending the search.
	errAskAgain = errors.New("the grant was of no use")
	// errPoolChanged makes a job leave the queue.
	errPoolChanged = errors.New("the pool has changed")
)

// deviceSearch is ticket run --pool until it holds good devices. In each round it asks for devices, and examines
// those that it is granted. Between two rounds it holds nothing.
type deviceSearch struct {
	flags   *RunFlags
	globals *remote.Globals
	devices *deviceList
	signals chan os.Signal
	notices notices

	began      time.Time
	skipped    []string // the keys that have failed a check since the last pause, and passed none since
	retryPause time.Duration
}

// lock is lockFlags.lock for a pool. It also exports the variables of the devices.
func (s *deviceSearch) lock(ctx context.Context) (*client.Client, *client.Set, error) {
	s.began, s.retryPause = time.Now(), firstRetryPause
	for {
		if err := s.awaitCandidates(); err != nil {
			return nil, nil, err
		}
		c, set, err := s.round(ctx)
		switch {
		case err == nil:
			export(variablesFor(s.devices.find(set.Keys())))
			s.showGrant(set)
			return c, set, nil
		case exit.ReasonOf(err) == exit.ReasonHeld:
			return nil, nil, s.explainRefusal(err)
		case errors.Is(err, errPoolChanged):
		case !errors.Is(err, errAskAgain):
			return nil, nil, err
		case s.flags.wait() > 0 && s.waitLeft() == 0: // a single try goes on until each free device has had its turn
			return nil, nil, s.noGoodDevices()
		}
	}
}

// showGrant tells a person that the shell which follows holds devices, and a log that its wait is over.
func (s *deviceSearch) showGrant(set *client.Set) {
	if s.globals.Out.HasAudience() || time.Since(s.began) >= firstWaitReport {
		s.report(fmt.Sprintf("holding %s until %s exits", strings.Join(set.Keys(), " "), output.Printable(s.flags.commandLine()[0])))
	}
}

func (s *deviceSearch) waitLeft() time.Duration {
	if s.flags.wait() == input.Forever {
		return input.Forever
	}
	return max(s.flags.wait()-time.Since(s.began), 0)
}

// candidates are the keys to ask for.
func (s *deviceSearch) candidates() []string {
	return slices.DeleteFunc(s.devices.in(), func(key string) bool { return slices.Contains(s.skipped, key) })
}

// awaitCandidates waits outside the queue, where the job is in nobody's way, until there are enough.
func (s *deviceSearch) awaitCandidates() error {
	retry := time.After(s.retryPause)
	for nextReport := time.Now(); len(s.candidates()) < s.devices.take; s.devices.readAgain() {
		if s.waitLeft() == 0 {
			return s.noGoodDevices()
		}
		if !time.Now().Before(nextReport) {
			nextReport = time.Now().Add(waitReportEvery)
			s.report(s.devices.withFaults("waiting outside the queue for " + s.devices.wanted() + ", because too few are good"))
		}
		select {
		case signal := <-s.signals:
			return endedBy(signal)
		case <-retry:
			s.skipped, s.retryPause = nil, min(2*s.retryPause, lastRetryPause)
		case <-time.After(min(rereadEvery, s.waitLeft())):
		}
	}
	return nil
}

// report is silent with --json, where a script expects only the error.
func (s *deviceSearch) report(text string) {
	if !s.globals.JSON {
		s.notices.warn(text)
	}
}

func (s *deviceSearch) noGoodDevices() error {
	text := s.devices.withFaults(s.devices.wanted() + " not acquired: too few good ones were found")
	return exit.Error{Code: exit.NotAcquired, Err: exit.WithReason(errors.New(text), exit.ReasonNoDevices)}
}

// explainRefusal blames the holders only if the job could have run without them.
func (s *deviceSearch) explainRefusal(held error) error {
	s.devices.readAgain()
	if len(s.devices.good()) < s.devices.take {
		return s.noGoodDevices()
	}
	return fmt.Errorf("%w%s", held, s.devices.withFaults(""))
}

func (s *deviceSearch) round(ctx context.Context) (*client.Client, *client.Set, error) {
	c, set, err := s.queue(ctx)
	if err != nil {
		return nil, nil, err
	}
	faults, err := s.examine(ctx, set, s.signals)
	if err == nil && len(faults) == 0 {
		return c, set, nil
	}
	defer c.Close()
	s.giveBack(set, err)
	if err != nil {
		return nil, nil, err
	}
	s.report(fmt.Sprintf("%s, so this job gives back %s", strings.Join(faults, "; "), strings.Join(set.Keys(), " ")))
	return nil, nil, errAskAgain
}

// giveBack releases a grant for which examine has returned examineErr.
func (s *deviceSearch) giveBack(set *client.Set, examineErr error) {
	if errors.Is(examineErr, guard.ErrGuardDied) { // survivors of the check get the rest of the lease
		return
	}
	if err := release(set.Lock); err != nil {
		s.report(err.Error())
	}
}

// queue waits for a grant of some of the candidates.
func (s *deviceSearch) queue(ctx context.Context) (*client.Client, *client.Set, error) {
	asked := s.candidates()
	keys := keyList(strings.Join(asked, " "))
	flags := s.flags.lockFlags
	flags.Wait = input.WaitTime(s.waitLeft())
	flags.wantedOfPool = s.devices.withFaults(s.devices.wanted())
	var set *client.Set
	c, err := flags.await(ctx, s.globals, s.globals.Out, keys, s.signals, acquirer{
		acquire: func(ctx context.Context, c *client.Client, wait time.Duration) (err error) {
			ctx, cancel := context.WithCancelCause(ctx)
			var watcher sync.WaitGroup
			watcher.Go(func() { cancel(s.watchFile(ctx, c, asked)) })
			set, err = flags.acquireSet(ctx, c, keys, wait)
			cancel(nil)
			watcher.Wait()
			if err != nil && errors.Is(context.Cause(ctx), errPoolChanged) {
				return errPoolChanged
			}
			return err
		},
		undo: func() error { return release(set.Lock) },
	})
	return c, set, err
}

// watchFile returns errPoolChanged when the job should leave the queue, or nil when ctx is done.
// Leaving costs the job its position, so not every change is a reason.
func (s *deviceSearch) watchFile(ctx context.Context, c *client.Client, asked []string) error {
	for checked := time.Now(); sleep.For(ctx, rereadEvery); {
		s.devices.readAgain()
		if len(s.devices.find(asked)) < s.devices.take {
			return errPoolChanged
		}
		if time.Since(checked) >= queuedRetryPause {
			for _, d := range s.devices.find(s.skipped) {
				s.checkAgain(ctx, c, d.Key)
			}
			checked = time.Now()
		}
		if s.wouldHelp(ctx, c, asked) {
			return errPoolChanged
		}
	}
	return nil
}

// checkAgain makes a skipped device a candidate again if it is free and passes its check: a board that was rebooting
// may be back, while the others are held for hours. The job stays in the queue, so a dead device costs it no position.
func (s *deviceSearch) checkAgain(ctx context.Context, c *client.Client, key string) {
	flags := s.flags.lockFlags
	flags.Take = nil
	set, err := flags.acquireSet(ctx, c, keyList(key), 0)
	if err != nil {
		return
	}
	faults, err := s.examine(ctx, set, nil) // the wait in the queue reads the signals, and ends ctx
	s.giveBack(set, err)
	if err == nil && len(faults) == 0 {
		s.skipped = slices.DeleteFunc(s.skipped, func(skipped string) bool { return skipped == key })
	}
}

// wouldHelp reports whether the job should rather ask for its present candidates: one of the added ones is free,
// and enough have no holder.
func (s *deviceSearch) wouldHelp(ctx context.Context, c *client.Client, asked []string) bool {
	keys := s.candidates()
	added := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return slices.Contains(asked, key) })
	found, err := look.InspectAll(ctx, c, added)
	if err != nil || !slices.ContainsFunc(found, func(i *client.Inspection) bool { return look.StateOf(i) == look.StateFree }) {
		return false
	}
	found, err = look.InspectAll(ctx, c, keys)
	unheld := slices.DeleteFunc(found, func(i *client.Inspection) bool { return i.Holders > 0 })
	return err == nil && len(unheld) >= s.devices.take
}

// examine returns why the job cannot use a grant. An error means that the checks have no result.
func (s *deviceSearch) examine(ctx context.Context, set *client.Set, signals chan os.Signal) (faults []string, err error) {
	keys := set.Keys()
	s.devices.readAgain()
	granted := s.devices.find(keys)
	if s.flags.Check == nil || len(granted) < len(keys) {
		return s.devices.faults(keys), nil
	}
	check := deviceCheck{flags: s.flags, lock: set.Lock, signals: signals, warn: s.notices.warn, limit: checkTimeLimit}
	failures, err := check.runAll(ctx, granted)
	switch {
	case errors.Is(err, client.ErrLost) && s.waitLeft() > 0:
		return []string{err.Error()}, nil
	case err != nil:
		return nil, err
	}
	for _, key := range keys {
		s.devices.failures[key] = failures[key]
	}
	s.skipped = union(s.skipped, slices.Collect(maps.Keys(failures)))
	s.devices.readAgain() // the checks may have taken minutes
	faults = s.devices.faults(keys)
	if len(faults) == 0 && !maps.Equal(granted.Variables(), s.devices.find(keys).Variables()) {
		return []string{"a variable has changed in the file during the check"}, nil
	}
	return faults, nil
}
