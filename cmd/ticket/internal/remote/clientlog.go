package remote

import (
	"context"
	"log/slog"
	"time"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/caller"
	"ticketing/internal/sleep"
)

// troubleDelay is how long a wait may last before ticket prints what the client has been
// retrying. An election, or one member that is down, should cause no mail from cron.
const troubleDelay = 2 * time.Second

// ClientLog is the slog.Handler of the Go client, which does not mind if it blocks.
//
// Below the level of warnings, the client remarks on the secret file. That is always printed.
// Most warnings are errors that it retries. They matter only to somebody who waits: a request that
// fails and a lock that is lost name their causes themselves.
type ClientLog struct {
	Out *output.Streams
	// Waiting ends with the wait for the lock. If it is nil, those warnings are dropped.
	Waiting context.Context
	Began   time.Time
}

// Handle prints or drops a record.
func (l ClientLog) Handle(_ context.Context, record slog.Record) error {
	if record.Level < slog.LevelWarn {
		l.Out.Warnf("%s", record.Message)
		return nil
	}
	switch record.Message {
	case caller.ShortenedLeaseWarning:
		return nil
	case caller.TypoWarning, caller.LeftBehindWarning:
		for problem := range record.Attrs {
			l.Out.Warnf("%s", problem.Value)
		}
		return nil
	}
	if l.Waiting == nil || !sleep.For(l.Waiting, troubleDelay-time.Since(l.Began)) || l.Waiting.Err() != nil {
		return nil
	}
	text := record.Message
	record.Attrs(func(a slog.Attr) bool {
		text += ": " + a.Value.String()
		return true
	})
	l.Out.Warnf("still waiting: %s", text)
	return nil
}

// Enabled leaves out the levels below Info.
func (ClientLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

// The client uses neither of these.
func (l ClientLog) WithAttrs([]slog.Attr) slog.Handler { return l }
func (l ClientLog) WithGroup(string) slog.Handler      { return l }
