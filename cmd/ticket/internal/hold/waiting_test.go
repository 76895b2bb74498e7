package hold

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/caller"
)

func TestAWaitIsReportedSoonAndThenRarely(t *testing.T) {
	const report = `ticket: still waiting after 1m33s for it
  cannot tell who is in the way: no leader
ticket: still waiting after 4m33s for it
  a c: held by alice for 5.0s so far
  b: held by bob for 5.0s so far, with 2m30s of its lease left
  d: reserved for the first waiter, which needs more keys
  e: reserved for this job, or for an earlier one that is reconnecting
  3 jobs are waiting, including this one
`
	found := []*client.Inspection{
		{Key: "a", Holders: 1, Waiters: 2, Note: "alice", HeldFor: 5 * time.Second, Remaining: 59 * time.Second},
		{Key: "b", Holders: 1, Waiters: 3, Note: "bob", HeldFor: 5 * time.Second, Remaining: 150 * time.Second},
		{Key: "c", Holders: 1, Waiters: 2, Note: "alice", HeldFor: 5 * time.Second, Remaining: 59 * time.Second},
		{Key: "d", Waiters: 2},
		{Key: "e", Waiters: 1},
	}
	for name, c := range map[string]struct {
		out    output.Streams
		hasLog bool
		want   string
	}{
		"in a log":   {output.Streams{}, true, report},
		"under cron": {output.Streams{}, false, ""},
		"--quiet":    {output.Streams{Quiet: true}, true, ""},
		"--json":     {output.Streams{JSON: true}, true, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			var printed strings.Builder
			c.out.Stderr = &printed
			reportWait(ctx, &c.out, "it", time.Now().Add(-90*time.Second), c.hasLog, nil, func() ([]*client.Inspection, error) {
				if printed.Len() == 0 {
					return nil, errors.New("no leader")
				}
				return found, nil
			})
			if printed.String() != c.want {
				t.Errorf("%s: it printed\n%s", name, &printed)
			}
		})
	}
}

func TestAWaitingPeriodIsReportedAsWhatIsInTheWay(t *testing.T) {
	const want = "ticket: still waiting after 3s for it\n  the servers are in a waiting period after an outage, " +
		"and grant no lock for another 27s, so that any earlier lease can end\n"
	for _, entersAgain := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var printed strings.Builder
			var pause caller.Pause
			if entersAgain {
				pause.Begin(caller.WaitingPeriod{Reason: "after an outage", End: time.Now().Add(30 * time.Second)})
			}
			reportWait(ctx, &output.Streams{Stderr: &printed}, "it", time.Now(), true, &pause, func() ([]*client.Inspection, error) {
				if entersAgain {
					return []*client.Inspection{{Key: "staging", Holders: 1, Note: "this job"}}, nil
				}
				return nil, &client.WaitingPeriodError{Remaining: 27 * time.Second, Reason: "after an outage"}
			})
			if printed.String() != want {
				t.Errorf("entering again: %v: it printed\n%s", entersAgain, &printed)
			}
		})
	}
}
