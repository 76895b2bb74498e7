package remote

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/caller"
)

func TestRetriedErrorsArePrintedOnlyDuringALongWait(t *testing.T) {
	for wait, want := range map[time.Duration]string{
		troubleDelay - 1: "",
		troubleDelay + 1: "ticket: still waiting: cannot connect: a:1: refused\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var printed strings.Builder
			waiting, cancel := context.WithTimeout(t.Context(), wait)
			defer cancel()
			log := slog.New(ClientLog{Out: &output.Streams{Stderr: &printed}, Waiting: waiting, Began: time.Now()})
			log.Warn("cannot connect", "at", "a:1", "error", errors.New("refused"))
			<-waiting.Done()
			<-time.After(time.Minute)
			log.Warn("the command is running by now")
			if printed.String() != want {
				t.Errorf("a wait of %v: printed %q, want %q", wait, &printed, want)
			}
		})
	}
}

func TestWhatCronWouldMailIsNeverPrinted(t *testing.T) {
	var printed strings.Builder
	log := slog.New(ClientLog{Out: &output.Streams{Stderr: &printed}, Waiting: t.Context(), Began: time.Now().Add(-troubleDelay)})
	log.Warn(caller.ShortenedLeaseWarning)
	log.Warn("another warning")
	if want := "ticket: still waiting: another warning\n"; printed.String() != want {
		t.Errorf("printed %q, want %q", &printed, want)
	}
}
