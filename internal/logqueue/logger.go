package logqueue

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"

	"ticketing/internal/safejson"
)

// Logger is the server's log. Only Audit, JSON and Flush ever wait for its reader.
type Logger struct {
	*slog.Logger
	out    *Writer
	format string
	json   *slog.Logger
}

// NewLogger returns a log in the format "text" or "json". Call it before anything is written
// to out.
func NewLogger(out *Writer, format string, level slog.Level) *Logger {
	l := &Logger{newSlog(out, format, level), out, format, newSlog(&bulkWriter{out: out}, "json", slog.LevelInfo)}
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
func (l *Logger) warning(msg string, args ...any) []byte {
	var line bytes.Buffer
	newSlog(&line, l.format, slog.LevelWarn).Warn(msg, args...)
	return line.Bytes()
}

// JSON logs a line for programs to read, regardless of --log-format and --log-level. Such lines
// come in bursts, so it may wait up to a second for the reader.
func (l *Logger) JSON(msg string, args ...any) { l.json.Info(msg, args...) }

// MemberChange is the action of the audit lines about the member list.
const MemberChange = "change of members"

// Audit logs an action that must not be taken if there is an error.
func (l *Logger) Audit(action string, args ...any) error {
	started, err := l.out.writeNow(l.warning(action, args...))
	if err == nil {
		return nil
	}
	if started {
		l.Retract(action, err, args...)
	}
	return fmt.Errorf("%s refused: cannot write to the audit log: %w", action, err)
}

// Retract records that an audited action was not taken after all.
func (l *Logger) Retract(action string, cause error, args ...any) {
	l.Amend(action+" was not carried out", append([]any{"error", cause}, args...)...)
}

// Unfinished records that an audited action has begun, and that this server does not know its end.
func (l *Logger) Unfinished(action string, cause error, args ...any) {
	l.Amend(action+" is not finished here", append([]any{"error", cause}, args...)...)
}

// Amend follows up on an audit line, and is never dropped either.
func (l *Logger) Amend(msg string, args ...any) { l.out.keep(l.warning(msg, args...)) }

// Flush waits up to a second for the queued lines. A process that exits without it loses them.
func (l *Logger) Flush() { l.out.Flush() }

// Dropped returns how many lines were dropped because the reader did not keep up.
func (l *Logger) Dropped() uint64 { return l.out.dropped.Load() }
