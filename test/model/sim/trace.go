package sim

import (
	"fmt"
	"hash/fnv"
	"io"

	"ticketing/jepsen/record"
)

// trace always hashes the events of a run, and formats them on demand. docs/internals/SIMULATOR.md has
// the legend.
type trace struct {
	hash   uint64
	out    io.Writer // may be nil
	keep   bool
	lines  []Line         // if keep
	events []record.Event // for the timeline
}

func (t *trace) wanted() bool { return t.out != nil || t.keep }

// mix takes a number into the hash.
func (t *trace) mix(v uint64) {
	t.hash = (t.hash ^ v) * 0x100000001b3
	t.hash ^= t.hash >> 29
}

// mixBytes takes bytes into the hash.
func (t *trace) mixBytes(b []byte) {
	h := fnv.New64a()
	h.Write(b)
	t.mix(h.Sum64())
}

// line writes one line: when, where, the event, and details. The types of args give its Subject.
func (t *trace) line(now Time, where, event, format string, args ...any) {
	if !t.wanted() {
		return
	}
	l := Line{At: now, Where: where, Event: event, Text: fmt.Sprintf(format, args...)}
	if t.out != nil {
		fmt.Fprintln(t.out, l)
	}
	if t.keep {
		l.add(args...)
		t.lines = append(t.lines, l)
	}
}

// Line is one line of a trace.
type Line struct {
	At                 Time
	Where, Event, Text string
	Subject
}

// failureEvent is the last line of a run that fails.
const failureEvent = "WRONG"

// String lays the line out in columns.
func (l Line) String() string {
	return fmt.Sprintf("%12.6f  %-3s %-7s %s", l.At.Seconds(), l.Where, l.Event, l.Text)
}

// isClusterEvent reports whether l may matter to every key and request.
func (l *Line) isClusterEvent() bool {
	switch l.Event {
	case "fault", "heal", "start", "crash", "role", "term", "replace", "convert", "recover", "ask", "done", "abort", "list", "ambush",
		"absent", "save", "return":
		return true
	}
	return false
}
