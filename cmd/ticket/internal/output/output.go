package output

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"ticketing/internal/safejson"
)

// Streams holds a command's streams and output settings.
type Streams struct {
	Stdout, Stderr io.Writer
	JSON           bool // --json
	Quiet          bool // run --quiet
	// paint and paintErrors are for standard output and standard error.
	Paint, paintErrors Painter
}

// New returns Streams that colour only what goes to a capable terminal.
func New(stdout, stderr io.Writer) *Streams {
	return &Streams{Stdout: stdout, Stderr: stderr, Paint: painterFor(stdout), paintErrors: painterFor(stderr)}
}

// Print writes to standard output. It escapes JSON itself, since much of that is passed
// on from a server, which is not trusted to have done so.
func (o *Streams) Print(format string, args ...any) error {
	to := o.Stdout
	if o.JSON {
		to = safejson.Writer{To: to}
	}
	_, err := fmt.Fprintf(to, format, args...)
	return err
}

// Result prints v with --json, and otherwise the formatted text.
func (o *Streams) Result(v any, format string, args ...any) error {
	if !o.JSON {
		return o.Print(format, args...)
	}
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return o.Print("%s\n", b)
}

// Warnf writes a message to standard error.
func (o *Streams) Warnf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if o.JSON {
		o.WarnJSON(map[string]any{"message": text})
		return
	}
	fmt.Fprintf(o.Stderr, "ticket: %s\n", text)
}

// PrintError writes the error that ends the program.
func (o *Streams) PrintError(text, reason string, code int) {
	if o.JSON {
		fields := map[string]any{"error": text, "exit_code": code}
		if reason != "" {
			fields["reason"] = reason
		}
		o.WarnJSON(fields)
		return
	}
	fmt.Fprintf(o.Stderr, "%s %s\n", o.paintErrors.As(Red, "ticket:"), text)
}

// WarnJSON writes one object to standard error.
func (o *Streams) WarnJSON(v map[string]any) {
	b, err := safejson.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("BUG: no JSON of %v: %v", v, err))
	}
	fmt.Fprintf(o.Stderr, "%s\n", b)
}

// HasAudience reports whether a person reads standard error, and wants more than errors.
func (o *Streams) HasAudience() bool { return !o.Quiet && !o.JSON && IsWatched(o.Stderr) }

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// IsWatched reports whether w is a terminal on which ticket is not a background
// job, which writing might stop.
func IsWatched(w io.Writer) bool {
	if !IsTerminal(w) {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(w.(*os.File).Fd()), unix.TIOCGPGRP)
	return err != nil || foreground == syscall.Getpgrp()
}

// Style is an ANSI escape sequence.
type Style string

// The styles of text.
const (
	Plain  Style = ""
	Bold   Style = "\x1b[1m"
	Dim    Style = "\x1b[2m"
	Red    Style = "\x1b[31m"
	Green  Style = "\x1b[32m"
	Yellow Style = "\x1b[33m"
	reset        = "\x1b[0m"
)

// Painter styles text if it is true.
type Painter bool

// painterFor enables colours on a capable terminal, unless NO_COLOR is set.
func painterFor(w io.Writer) Painter {
	kind := os.Getenv("TERM")
	return Painter(os.Getenv("NO_COLOR") == "" && kind != "" && kind != "dumb" && IsTerminal(w))
}

// As returns text in a style, or unchanged if p is false.
func (p Painter) As(style Style, text string) string {
	if !p || style == Plain {
		return text
	}
	return string(style) + text + reset
}
