package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/guard"
)

// Run holds the key while the command runs.
func (f *runFlags) Run(g *globals, out *output) error {
	guard.CollectOrphans()
	signals := catchSignals()
	out.quiet = f.Quiet
	f.Note = cmp.Or(f.Note, new(defaultNote(os.Getpid(), filepath.Base(f.commandLine()[0]))))
	c, lock, err := f.lock(g, out, f.Key, signals)
	if err != nil {
		restoreSignals(signals)
		return f.onConflict(err)
	}
	h := &holder{flags: f, lock: lock, signals: signals, notices: newNotices(out, f.Quiet)}
	err = h.run()
	c.Close()
	interrupted := restoreSignals(signals) || h.result.MissedSIGINT
	h.notices.flush()
	if h.warning != nil {
		out.warnf("%v", h.warning)
	}
	if interrupted && !h.result.Lost {
		return signalError{syscall.SIGINT, exitError{err: err}.Error()}
	}
	return err
}

// onConflict applies --conflict-exit-code and --quiet if another client holds the key.
func (f *runFlags) onConflict(err error) error {
	if reasonOf(err) != reasonHeld {
		return err
	}
	if f.Quiet {
		err = nil
	}
	return exitError{code: int(f.ConflictExitCode), err: err}
}

// holder is ticket run from the grant to the release. It never waits for output.
type holder struct {
	flags   *runFlags
	lock    *client.Lock
	signals chan os.Signal
	notices notices

	result  guard.Result
	warning error // printed at the end, without changing the exit code
}

func (h *holder) run() error {
	granted := guard.Now()
	switch err := h.supervise(); {
	case errors.Is(err, guard.ErrGuardDied): // survivors get the rest of the lease
		return exitError{exitLost, err}
	case err != nil:
		return errors.Join(notStarted(err), release(h.lock))
	case h.result.Prevented != 0:
		return errors.Join(signalError{signal: h.result.Prevented}, release(h.lock))
	}
	if rest := time.Duration(h.flags.AtLeast) - (guard.Now() - granted); rest > 0 && !h.result.Lost && !h.result.Interrupted {
		h.linger(rest)
	} else {
		h.releaseAndCheck()
	}
	return commandExit(h.result)
}

// supervise runs the command and renews the lease meanwhile.
func (h *holder) supervise() error {
	args := h.flags.commandLine()
	path, err := exec.LookPath(args[0])
	if err != nil {
		if slices.Index(h.flags.Command, "--") > 0 {
			return fmt.Errorf("%w; to lock several keys, quote them as one argument: 'a b'", err)
		}
		return err
	}
	if changesUser(path, os.Geteuid()) {
		h.notices.warn(printable(path) + " is set-user-ID: ticket may be unable to stop it if the lock is lost")
	}
	if err := h.exportGrant(); err != nil {
		return err
	}
	job := guard.Job{
		Path: path, Args: args, Lock: h.lock, Signals: h.signals, Warn: h.notices.warn,
		Timing: guard.Timing{Deadline: guard.DeadlineOf(h.lock), Lease: time.Duration(h.flags.Lease), StopBefore: h.flags.stopBefore()},
	}
	if h.flags.NoKeep {
		h.result, err = job.Run()
		return err
	}
	return h.runRenewing(&job)
}

// runRenewing runs the job, which watches the lock itself. Whether the command ended before
// the deadline is for the job to say, because ticket may learn of that end much later.
func (h *holder) runRenewing(job *guard.Job) error {
	err := guard.ErrTooLate // stays if the lock has ended before the job can start
	loss := h.lock.Hold(context.Background(), func(context.Context) error {
		h.result, err = job.Run()
		return nil
	})
	// A server's "not held" can arrive too late for the job to act on it.
	h.result.Lost = h.result.Lost || errors.Is(loss, client.ErrNotHeld)
	return err
}

// exportGrant sets the command's variables. Without --limit, the place from an
// enclosing ticket run is passed on.
func (h *holder) exportGrant() (err error) {
	if place := h.flags.placeOf(h.lock); place != nil {
		err = os.Setenv("TICKET_PLACE", strconv.Itoa(*place))
	} else if h.flags.Limit != nil {
		err = os.Unsetenv("TICKET_PLACE")
	}
	return cmp.Or(err, os.Setenv("TICKET_TOKEN", strconv.FormatUint(h.lock.Token(), 10)))
}

// releaseAndCheck also finds out if the lock was lost since the last renewal.
func (h *holder) releaseAndCheck() {
	if h.result.Lost {
		ctx, cancel := context.WithTimeout(context.Background(), h.lock.Remaining())
		defer cancel()
		_ = h.lock.Release(ctx) // in case the server is back; otherwise the lease expires
		return
	}
	err := release(h.lock)
	h.result.Lost = errors.Is(err, client.ErrNotHeld) && !errors.Is(err, client.ErrUnknownOutcome)
	if !h.result.Lost {
		h.warning = err
	}
}

// linger holds the lock for the rest of --at-least or until a stop signal, and then
// releases it. Only a loss before the command's end changes the exit code.
func (h *holder) linger(rest time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), rest)
	defer cancel()
	deadline := guard.DeadlineOf(h.lock)
	if errors.Is(h.lock.Keep(ctx), client.ErrLost) && guard.Now() < deadline {
		h.result.Lost = true // the server says so; the lease has not expired
		return
	}
	if err := h.lock.Hold(ctx, h.awaitStop); errors.Is(err, client.ErrLost) {
		h.warning = errors.New("the lock was lost after the command had ended, before --at-least had passed")
		return
	}
	h.warning = release(h.lock)
}

// awaitStop returns nil at a stop signal, or the cause when ctx is done.
func (h *holder) awaitStop(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case s := <-h.signals:
			if guard.IsStop(s) {
				h.result.MissedSIGINT = s == syscall.SIGINT
				return nil
			}
		}
	}
}

// release releases lock and names its key in the error.
func release(lock *client.Lock) error {
	if err := lock.Release(context.Background()); err != nil {
		return fmt.Errorf("%s not released: %w", printable(lock.Key()), err)
	}
	return nil
}

// changesUser reports whether the program runs as a user whom uid cannot signal.
func changesUser(path string, uid int) bool {
	var stat syscall.Stat_t
	return uid != 0 && syscall.Stat(path, &stat) == nil && stat.Mode&syscall.S_ISUID != 0 && int(stat.Uid) != uid
}

// commandExit is how ticket ends after its command.
func commandExit(r guard.Result) error {
	var exit error = exitError{code: r.Status.ExitStatus()}
	how := fmt.Sprint("exit status ", r.Status.ExitStatus())
	if r.Status.Signaled() {
		exit, how = signalError{signal: r.Status.Signal()}, fmt.Sprint("signal: ", r.Status.Signal())
	}
	if r.Lost {
		return exitError{exitLost, fmt.Errorf("%w; the command ended with: %s", client.ErrLost, how)}
	}
	return exit
}

func notStarted(err error) error {
	switch {
	case errors.Is(err, guard.ErrTooLate):
		return exitError{exitLost, err}
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, os.ErrNotExist):
		return exitError{exitNoCommand, err}
	}
	return exitError{exitCannotRun, err}
}
