package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/look"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/caller"
	"ticketing/internal/sleep"
)

// noticeableWait is how long ticket waits before it says what for.
const noticeableWait = 500 * time.Millisecond

// A job says who is in its way after firstWaitReport, and then every waitReportEvery.
const (
	firstWaitReport = 3 * time.Second
	waitReportEvery = 3 * time.Minute
)

// notableLease is the least rest of a lease that tells a waiter something. A shorter lease is probably renewed.
const notableLease = time.Minute

// showQueueing says what the job waits for, and who is in its way, until stop is called. stop never waits.
// since is when the job began to wait, which for a pool can be many requests ago.
func (f *lockFlags) showQueueing(out *output.Streams, c *client.Client, keys keyList, since time.Time) (stop func()) {
	what := "the lock " + output.Printable(string(keys))
	if f.Take != nil {
		what = cmp.Or(f.wantedOfPool, fmt.Sprintf("%d of %s", *f.Take, output.Printable(string(keys))))
	}
	stopShowing := showWaiting(out, what, f.wait())
	ctx, cancel := context.WithCancel(context.Background())
	hasLog := f.wantedOfPool != "" || os.Getenv("CI") != ""
	go reportWait(ctx, out, what, since, hasLog, f.internal.Pause, func() ([]*client.Inspection, error) { return look.InspectAll(ctx, c, keys.sorted()) })
	return func() {
		stopShowing()
		cancel()
	}
}

// reportWait prints what inspect finds, until ctx is done. Unless the job has a log, it does so only
// on a terminal, because cron would send it as mail.
func reportWait(
	ctx context.Context, o *output.Streams, what string, since time.Time, hasLog bool, paused *caller.Pause, inspect func() ([]*client.Inspection, error),
) {
	for pause := firstWaitReport; sleep.For(ctx, pause); pause = waitReportEvery {
		if o.Quiet || o.JSON || !hasLog && !output.IsWatched(o.Stderr) {
			continue
		}
		found, err := inspect()
		if ctx.Err() != nil {
			return
		}
		if period := paused.Period(); period != nil && err == nil { // the holder that was found is this job, which is in no queue
			err = &client.WaitingPeriodError{Remaining: max(time.Until(period.End), 0).Round(time.Millisecond), Reason: period.Reason}
		}
		lines := describeObstacles(found)
		if errors.As(err, new(*client.WaitingPeriodError)) {
			lines = []string{err.Error()}
		} else if err != nil {
			lines = []string{"cannot tell who is in the way: " + err.Error()}
		}
		o.Warnf("still waiting after %v for %s\n  %s", time.Since(since).Round(time.Second), what, strings.Join(lines, "\n  "))
	}
}

// describeObstacles returns a line for the keys of each holder, and one that counts the waiters.
func describeObstacles(found []*client.Inspection) (lines []string) {
	waiters := 1
	keys := make([][]string, len(found)) // at the index of the first key of each holder
	for _, f := range found {
		first := slices.IndexFunc(found, func(other *client.Inspection) bool { return looksAlike(f, other) })
		keys[first] = append(keys[first], output.Printable(f.Key))
		waiters = max(waiters, f.Waiters)
	}
	for i, f := range found {
		if len(keys[i]) > 0 {
			lines = append(lines, strings.Join(keys[i], " ")+": "+describeState(f))
		}
	}
	if waiters == 1 {
		return append(lines, "no other job is in the queue")
	}
	return append(lines, fmt.Sprintf("%d jobs are waiting, including this one", waiters))
}

// looksAlike reports whether one line can describe both keys. An inspection has no token to tell grants apart.
func looksAlike(a, b *client.Inspection) bool {
	if a.Holders == 0 {
		return describeState(a) == describeState(b)
	}
	return a.Holders == b.Holders && a.Note == b.Note && a.Address == b.Address &&
		(a.HeldFor-b.HeldFor).Abs() < time.Second && (a.Remaining-b.Remaining).Abs() < notableLease
}

func describeState(found *client.Inspection) string {
	switch look.StateOf(found) {
	case look.StateFree:
		return "free"
	case look.StateReserved:
		// After a change of leader, a large job keeps its keys until it has reconnected, but is not counted as a waiter.
		if found.Waiters == 1 {
			return "reserved for this job, or for an earlier one that is reconnecting"
		}
		return "reserved for the first waiter, which needs more keys"
	}
	text := "held " + look.HeldLockOf(found).ByWhom(found.Key)
	if found.Remaining >= notableLease && !found.Done {
		text += ", with " + output.RoughDuration(found.Remaining.Seconds()) + " of its lease left"
	}
	return text
}

// showWaiting tells a person at a terminal what takes so long, unless stop is called
// first. stop never waits for the terminal.
func showWaiting(o *output.Streams, what string, wait time.Duration) (stop func() bool) {
	return time.AfterFunc(noticeableWait, func() {
		switch {
		case !o.HasAudience():
		case wait == input.Forever:
			o.Warnf("waiting for %s", what)
		default:
			o.Warnf("waiting up to %v for %s", wait.Round(100*time.Millisecond), what)
		}
	}).Stop
}
