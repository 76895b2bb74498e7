package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"ticketing/internal/safejson"
)

// output holds a command's streams and output settings.
type output struct {
	stdout, stderr io.Writer
	json           bool // --json
	quiet          bool // run --quiet
	// paint and paintErrors are for standard output and standard error.
	paint, paintErrors painter
}

func newOutput(stdout, stderr io.Writer) *output {
	return &output{stdout: stdout, stderr: stderr, paint: painterFor(stdout), paintErrors: painterFor(stderr)}
}

// print writes to standard output. It escapes JSON itself, since much of that is passed
// on from a server, which may be too old to have done so.
func (o *output) print(format string, args ...any) error {
	to := o.stdout
	if o.json {
		to = safejson.Writer{To: to}
	}
	_, err := fmt.Fprintf(to, format, args...)
	return err
}

// result prints v with --json, and otherwise the formatted text.
func (o *output) result(v any, format string, args ...any) error {
	if !o.json {
		return o.print(format, args...)
	}
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return o.print("%s\n", b)
}

// warnf writes a message to standard error.
func (o *output) warnf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if o.json {
		o.warnJSON(map[string]any{"message": text})
		return
	}
	fmt.Fprintf(o.stderr, "ticket: %s\n", text)
}

// printError writes the error that ends the program.
func (o *output) printError(text, reason string, code int) {
	if o.json {
		fields := map[string]any{"error": text, "exit_code": code}
		if reason != "" {
			fields["reason"] = reason
		}
		o.warnJSON(fields)
		return
	}
	fmt.Fprintf(o.stderr, "%s %s\n", o.paintErrors.as(red, "ticket:"), text)
}

func (o *output) warnJSON(v map[string]any) {
	b, err := safejson.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("BUG: no JSON of %v: %v", v, err))
	}
	fmt.Fprintf(o.stderr, "%s\n", b)
}

// hasAudience reports whether a person reads standard error, and wants more than errors.
func (o *output) hasAudience() bool { return !o.quiet && !o.json && isWatched(o.stderr) }

// isWatched reports whether w is a terminal on which ticket is not a background
// job, which writing might stop.
func isWatched(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	if _, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err != nil {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP)
	return err != nil || foreground == syscall.Getpgrp()
}

// printable quotes a key that contains control characters.
func printable(key string) string {
	if quoted := strconv.Quote(key); quoted[1:len(quoted)-1] != key {
		return quoted
	}
	return key
}

// textStyle is an ANSI escape sequence.
type textStyle string

const (
	plain  textStyle = ""
	bold   textStyle = "\x1b[1m"
	dim    textStyle = "\x1b[2m"
	red    textStyle = "\x1b[31m"
	green  textStyle = "\x1b[32m"
	yellow textStyle = "\x1b[33m"
	reset            = "\x1b[0m"
)

// painter styles text if it is true.
type painter bool

// painterFor enables colours on a capable terminal, unless NO_COLOR is set.
func painterFor(w io.Writer) painter {
	f, ok := w.(*os.File)
	if !ok || os.Getenv("NO_COLOR") != "" {
		return false
	}
	if term := os.Getenv("TERM"); term == "" || term == "dumb" {
		return false
	}
	info, err := f.Stat()
	return painter(err == nil && info.Mode()&os.ModeCharDevice != 0)
}

func (p painter) as(style textStyle, text string) string {
	if !p || style == plain {
		return text
	}
	return string(style) + text + reset
}
