package main

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"

	"ticketing/internal/safejson"
)

// logger is the server's log. Only audit and exit ever wait for its reader.
type logger struct {
	*slog.Logger
	out    *logWriter
	format string
}

func newLogger(out *logWriter, format string, level slog.Level) *logger {
	l := &logger{newSlog(out, format, level), out, format}
	out.dropNotice = func(lines uint64) []byte { return l.warning("log lines dropped", "lines", lines) }
	return l
}

func newSlog(w io.Writer, format string, level slog.Level) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(safejson.Writer{To: w}, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

// warning formats a line regardless of --log-level.
func (l *logger) warning(msg string, args ...any) []byte {
	var line bytes.Buffer
	newSlog(&line, l.format, slog.LevelWarn).Warn(msg, args...)
	return line.Bytes()
}

// audit logs an action that must not be taken if there is an error.
func (l *logger) audit(action string, args ...any) error {
	started, err := l.out.writeNow(l.warning(action, args...))
	if err == nil {
		return nil
	}
	if started {
		l.retract(action, err, args...)
	}
	return fmt.Errorf("%s refused: cannot write to the audit log: %w", action, err)
}

// retract records that an audited action was not taken after all.
func (l *logger) retract(action string, cause error, args ...any) {
	l.amend(action+" was not carried out", append([]any{"error", cause}, args...)...)
}

// amend follows up on an audit line, and is never dropped either.
func (l *logger) amend(msg string, args ...any) { l.out.keep(l.warning(msg, args...)) }

// exit ends the process with a failure. A plain os.Exit would lose the last lines.
func (l *logger) exit() {
	l.out.flush()
	os.Exit(exitFailure)
}
