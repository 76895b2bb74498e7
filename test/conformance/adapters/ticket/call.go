package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ticketing/test/conformance/internal/adapter"
)

// Exit codes. The first two are of our own choosing.
const (
	exitWorkFailed  = 9
	exitHeld        = 10
	exitNotAcquired = 75
	exitLost        = 76
	exitTerminated  = 128 + int(syscall.SIGTERM)
)

// call is one `ticket run`.
type call struct {
	ticket *exec.Cmd
	orders io.Writer // the work's standard input
	stderr *errorStream
}

// keysFor returns what `ticket key` prints for the names. It drops repeats, which `ticket run` refuses.
func keysFor(ticket string, names []string) (keys []string, err error) {
	for _, name := range names {
		printed, err := exec.Command(ticket, "key", "--", name).CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, printed)
		}
		keys = append(keys, strings.TrimSuffix(string(printed), "\n"))
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

func startCall(ticket string, line adapter.Command) *call {
	self, err := os.Executable()
	adapter.Must(err)
	args := slices.Concat(arguments(line), []string{"--", self, "work", strconv.Itoa(line.Call)}, line.Keys)
	c := &call{ticket: exec.Command(ticket, args...), stderr: newErrorStream()}
	c.ticket.Stdout, c.ticket.Stderr = os.Stdout, c.stderr.writer
	c.ticket.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	c.orders, err = c.ticket.StdinPipe()
	adapter.Must(err)
	adapter.Must(c.ticket.Start())
	go func() {
		_ = c.ticket.Wait() // the exit code says how it went
		end := describe(c.ticket.ProcessState.ExitCode(), c.stderr.close())
		end["call"] = line.Call
		adapter.Emit("ended", end)
	}()
	return c
}

func arguments(line adapter.Command) []string {
	args := []string{"run", strings.Join(line.Keys, " "), "--wait=forever", fmt.Sprint("--conflict-exit-code=", exitHeld)}
	add := func(wanted bool, format string, values ...any) {
		if wanted {
			args = append(args, fmt.Sprintf(format, values...))
		}
	}
	if line.WaitMS != nil {
		add(true, "--wait=%dms", *line.WaitMS)
	}
	add(line.LeaseMS > 0, "--lease=%dms", line.LeaseMS)
	if line.Note != nil {
		add(true, "--note=%s", *line.Note)
	}
	add(line.StopBeforeMS > 0, "--stop-before=%dms", line.StopBeforeMS)
	add(line.Limit > 0, "--limit=%d", line.Limit)
	add(line.Fixed, "--no-keep")
	add(line.Shared, "--shared")
	add(line.AtLeastMS > 0, "--at-least=%dms", line.AtLeastMS)
	add(line.AtLeastMS > 0, "--no-linger")
	return args
}

// tell ignores errors, which mean that the call has ended.
func (c *call) tell(line adapter.Command) {
	if line.Do == "cancel" {
		_ = c.ticket.Process.Signal(syscall.SIGTERM)
		return
	}
	_ = json.NewEncoder(c.orders).Encode(line)
}

var holder = regexp.MustCompile(`held by (.*?)(?: and \d+ more)? for (\d[\w.]*)`)

// describe returns the fields of the event "ended", from what a script or a person would see.
func describe(code int, lastLine string) adapter.Fields {
	end, kinds := adapter.Fields{"message": lastLine}, []string{"other"}
	says := func(text string) bool { return strings.Contains(lastLine, text) }
	switch {
	case code == 0:
		kinds = []string{}
	case code == exitWorkFailed:
		kinds = []string{"work"}
	case code == exitTerminated:
		kinds = []string{"cancelled"}
	case code == exitHeld:
		kinds = []string{"held"}
		if m := holder.FindStringSubmatch(lastLine); m != nil {
			held, err := time.ParseDuration(m[2])
			adapter.Must(err)
			end["holder"] = adapter.Fields{"note": m[1], "held_ms": held.Milliseconds()}
		}
	case code == exitNotAcquired && says("authentication failed"):
		kinds = []string{"secret"}
	case code == exitNotAcquired && says("no server answered"):
		kinds = []string{"unavailable"}
	case code == exitLost:
		kinds = []string{"lost"}
		if says(fmt.Sprint("exit status ", exitWorkFailed)) {
			kinds = append(kinds, "work")
		}
		switch {
		case says("no longer knows"):
			end["cause"] = "not_held"
		case says("authentication failed"):
			end["cause"] = "secret"
		case says("no server answered"):
			end["cause"] = "no_answer"
		}
	}
	end["errors"] = kinds
	return end
}
