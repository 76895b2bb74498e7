package clientsim

import (
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"
	"time"
)

// storyLinesMax is how many lines about its victim a story has, besides the faults.
const storyLinesMax = 40

// trace is all that has happened in a run. It is put into words only when somebody asks.
type trace []line

type line struct {
	at     time.Duration
	client machine // that it is about, unless it is about a fault
	call   *call   // set if it is about the table
	format string
	args   []any
}

func (l *line) isAboutFault() bool { return l.client.isMember() }

func (l *line) writeTo(w io.Writer) {
	marker := ' '
	if l.isAboutFault() {
		marker = '!'
	}
	fmt.Fprintf(w, "%8.3f %c %s\n", l.at.Seconds(), marker, fmt.Sprintf(l.format, l.args...))
}

// note adds a line about a client. args must not change afterwards.
func (w *world) note(client machine, format string, args ...any) {
	w.trace = append(w.trace, line{at: w.now(), client: client, format: format, args: args})
}

func (w *world) noteTable(c *call, format string, args ...any) {
	w.trace = append(w.trace, line{w.now(), c.user.client, c, format, args})
}

// noteFault adds a line that belongs in every story.
func (w *world) noteFault(format string, args ...any) { w.note(0, format, args...) }

func (t trace) writeTo(w io.Writer) {
	for i := range t {
		t[i].writeTo(w)
	}
}

// Trace returns all that has happened.
func (r *Run) Trace() string {
	var b strings.Builder
	fmt.Fprintln(&b, r.plan)
	r.trace.writeTo(&b)
	return b.String()
}

// Digest is the same for two runs with the same trace.
func (r *Run) Digest() uint64 {
	h := fnv.New64a()
	r.trace.writeTo(h)
	return h.Sum64()
}

// Story returns the faults before f, and what its victim's client has done last.
func (r *Run) Story(f Finding) string {
	var story trace
	left := storyLinesMax
	for _, l := range slices.Backward(r.trace) {
		concernsVictim := l.client == f.victim.user.client || l.call != nil && l.call.sharesKeyWith(f.victim)
		switch {
		case l.at > f.at:
		case l.isAboutFault():
			story = append(story, l)
		case concernsVictim && l.at <= f.climax && left > 0:
			story = append(story, l)
			left--
		}
	}
	slices.Reverse(story)
	var b strings.Builder
	fmt.Fprintln(&b, r.plan)
	story.writeTo(&b)
	fmt.Fprintf(&b, "%8.3f = %s: %s\n", f.at.Seconds(), f.Kind(), f.What)
	return b.String()
}
