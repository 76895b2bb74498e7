package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"ticketing/consensus"
	"ticketing/proto/peer"
)

// rateLimitedLogger logs failed connections, which recur with every retry. Any goroutine.
type rateLimitedLogger struct {
	log *slog.Logger
	now func() time.Time

	mu   sync.Mutex
	last map[string]loggedLine // by subject
}

type loggedLine struct {
	line string
	at   time.Time
}

func newRateLimitedLogger(log *slog.Logger) *rateLimitedLogger {
	return &rateLimitedLogger{log: log, now: time.Now, last: map[string]loggedLine{}}
}

// warn logs a line unless its subject, made of what and who, was logged too recently.
func (l *rateLimitedLogger) warn(what string, why error, who ...slog.Attr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, line, about := l.now(), withoutAddresses(why), fmt.Sprint(what, who)
	if last, ok := l.last[about]; ok {
		age := now.Sub(last.at)
		if age < logChangeInterval || age < logRepeatInterval && line == last.line {
			return
		}
	}
	if len(l.last) >= logSubjectsMax {
		clear(l.last)
	}
	l.last[about] = loggedLine{line, now}
	l.log.LogAttrs(context.Background(), slog.LevelWarn, what+": "+line, who...)
}

// withoutAddresses omits the addresses of a connection, whose ports differ each time.
func withoutAddresses(err error) string {
	text := err.Error()
	var op *net.OpError
	if errors.As(err, &op) {
		text = strings.Replace(text, op.Error(), op.Err.Error(), 1)
	}
	return text
}

// store is a store's id for the log.
func store(id consensus.StoreID) slog.Attr { return slog.String("store", fmt.Sprintf("%x", id)) }

func isRejection(err error) bool {
	var r *peer.RejectedError
	return errors.As(err, &r)
}
