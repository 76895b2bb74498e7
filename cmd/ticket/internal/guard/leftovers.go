package guard

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Leftovers says what becomes of the descendants of a command that exits by itself. The values are arguments of the
// guard. The plan has no room for them, because the last release shares its layout.
type Leftovers string

// The processes that are ended are named through Job.Warn.
const (
	KeepLeftovers   Leftovers = ""
	EndLeftovers    Leftovers = "--end-leftovers"
	EndAfterFailure Leftovers = "--end-after-failure" // only those in its session, and not after the exit code 0
)

// leftovers names the processes of a family that are still there. It is never empty.
type leftovers struct {
	own     []string
	foreign []string // the kernel refuses the guard's signals to these
}

// reportLeftovers tells ticket once for each kind what describe says about the processes that are still there.
func (g *guard) reportLeftovers(k kind, due bool, describe func(leftovers) string) {
	if !due || g.empty || g.onlyDaemons || g.reported[k] {
		return
	}
	g.reported[k] = true
	if text := describe(g.family.leftovers()); text != "" {
		g.reports <- message{Kind: k, Text: text}
	}
}

func (f family) leftovers() (l leftovers) {
	living := slices.DeleteFunc(descendants(), func(p process) bool { return p.dead || f.disregards(p) })
	for _, p := range living {
		l.add(p.pid, nameOf(p.pid))
	}
	if len(living) == 0 { // this system cannot list them
		l.add(-f.group, "the rest of its process group")
	}
	return l
}

// add takes an argument for kill(2).
func (l *leftovers) add(id int, name string) {
	if syscall.Kill(id, 0) == syscall.EPERM {
		l.foreign = append(l.foreign, name)
	} else {
		l.own = append(l.own, name)
	}
}

// nameOf has the program's name where the system reveals it. The arguments are left out, because they may hold secrets.
func nameOf(pid int) string {
	text := "pid " + strconv.Itoa(pid)
	if name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); err == nil {
		text = fmt.Sprintf("%q (%s)", strings.TrimSuffix(string(name), "\n"), text)
	}
	return text
}

func (l leftovers) all() string { return strings.Join(slices.Concat(l.own, l.foreign), ", ") }

func (l leftovers) killable() string { return strings.Join(l.own, ", ") }

// refusal is empty if no process is foreign.
func (l leftovers) refusal() string {
	return cannotEnd(l.foreign, "signals to another user's process are not permitted")
}

// whyStuck is for processes that have outlived killGrace.
func (l leftovers) whyStuck() string {
	refused, hung := l.refusal(), cannotEnd(l.own, "SIGKILL has had no effect, as happens in a hung driver")
	if refused != "" && hung != "" {
		return refused + "; " + hung
	}
	return refused + hung
}

func cannotEnd(names []string, reason string) string {
	if len(names) == 0 {
		return ""
	}
	return "cannot end " + strings.Join(names, ", ") + ": " + reason
}
