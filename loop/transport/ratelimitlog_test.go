package transport

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"
)

func TestRepeatedWarningsAreSuppressed(t *testing.T) {
	var out strings.Builder
	now := time.Unix(0, 0)
	logger := newRateLimitedLogger(slog.New(slog.NewTextHandler(&out, nil)))
	logger.now = func() time.Time { return now }
	lines := 0
	for _, step := range []struct {
		later  time.Duration
		who    string
		why    string
		logged bool
	}{
		{0, "a", "one", true},
		{0, "a", "one", false},
		{0, "b", "one", true},
		{logChangeInterval - 1, "a", "two", false},
		{1, "a", "two", true},
		{logChangeInterval, "a", "two", false},
		{logRepeatInterval - logChangeInterval, "a", "two", true},
		{logChangeInterval, "a", "one", true},
	} {
		now = now.Add(step.later)
		logger.warn("what", errors.New(step.why), slog.String("who", step.who))
		if step.logged {
			lines++
		}
		if n := strings.Count(out.String(), "\n"); n != lines {
			t.Fatalf("%+v: %d lines, want %d:\n%s", step, n, lines, out.String())
		}
	}
}

func TestLogSubjectsAreBounded(t *testing.T) {
	logger := newRateLimitedLogger(slog.New(slog.DiscardHandler))
	for i := range 10 * logSubjectsMax {
		logger.warn("what", errors.New("why"), slog.Int("from", i))
	}
	if n := len(logger.last); n > logSubjectsMax {
		t.Errorf("%d are remembered", n)
	}
}

// Ephemeral ports would make every line differ.
func TestConnectionWarningLeavesOutThePorts(t *testing.T) {
	err := fmt.Errorf("it says nothing: %w", &net.OpError{Op: "read", Net: "tcp",
		Source: &net.TCPAddr{Port: 4711}, Addr: &net.TCPAddr{Port: 12345}, Err: errors.New("cut")})
	if got := withoutAddresses(err); got != "it says nothing: cut" {
		t.Errorf("got %q", got)
	}
}
