package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ticketing/proto"
	"ticketing/test/live/conformance/internal/adapter"
)

// Exit codes. The first two are of our own choosing.
const (
	exitWorkFailed     = 9
	exitHeld           = 10
	exitNotHeld        = 1 // of ticket renew
	exitNotAcquired    = 75
	exitLost           = 76
	exitSuperseded     = 77
	exitHolderConflict = 78
	exitTerminated     = 128 + int(syscall.SIGTERM)
)

// call is one process of ticket.
type call struct {
	ticket *exec.Cmd
	orders io.Writer // the work's standard input
	stderr *errorStream
}

// namesByKey is what a script must remember of its names, since ticket takes and prints only keys.
type namesByKey map[string]string

// keysFor asks `ticket key` about the names that are no keys. It drops repeats, which ticket refuses.
func keysFor(ticket string, names []string) (namesByKey, error) {
	byKey := namesByKey{}
	for _, name := range names {
		if proto.ValidKey([]byte(name)) {
			byKey[name] = name
			continue
		}
		printed, err := exec.Command(ticket, "key", "--", name).CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, printed)
		}
		byKey[strings.TrimSuffix(string(printed), "\n")] = name
	}
	return byKey, nil
}

func (n namesByKey) keys() []string { return slices.Sorted(maps.Keys(n)) }

// argument returns the keys as ticket takes them.
func (n namesByKey) argument() string { return strings.Join(n.keys(), " ") }

// of returns the name of each key. A key that the script has not named is its own name.
func (n namesByKey) of(keys []string) (names []string) {
	for _, key := range keys {
		names = append(names, cmp.Or(n[key], key))
	}
	return names
}

func startRun(ticket string, line adapter.Command, names namesByKey) *call {
	self, err := os.Executable()
	adapter.Must(err)
	args := []string{"run", names.argument(), fmt.Sprint("--conflict-exit-code=", exitHeld)}
	args = append(args, lockFlags(line)...)
	args = append(args, "--", self, "work", strconv.Itoa(line.Call))
	for key, name := range names {
		args = append(args, key, name)
	}
	process := exec.Command(ticket, args...)
	process.Stdout = os.Stdout
	return start(process, line.Call, describe)
}

// start runs ticket. When it has exited, describeEnd returns the fields of the event "ended".
func start(ticket *exec.Cmd, number int, describeEnd func(code int, lastLine string) adapter.Fields) *call {
	c := &call{ticket: ticket, stderr: newErrorStream()}
	ticket.Stderr = c.stderr.writer
	ticket.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var err error
	c.orders, err = ticket.StdinPipe()
	adapter.Must(err)
	adapter.Must(ticket.Start())
	go func() {
		_ = ticket.Wait() // the exit code says how it went
		end := describeEnd(ticket.ProcessState.ExitCode(), c.stderr.close())
		end["call"] = number
		adapter.Emit("ended", end)
	}()
	return c
}

// lockFlags returns the flags for `ticket run` or `ticket acquire`.
func lockFlags(line adapter.Command) []string {
	args := []string{"--wait=forever"}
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
	if line.Take != nil {
		add(true, "--take=%d", *line.Take)
	}
	add(line.Take == nil && len(line.Keys) > 1, "--all")
	if line.StopBeforeMS != nil {
		add(true, "--stop-before=%dms", *line.StopBeforeMS)
	}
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
	case code == exitNotAcquired && (says("no server answered") || says("in a waiting period") || says("is a standalone server")):
		kinds = []string{"unavailable"}
	case code == exitSuperseded:
		kinds = []string{"superseded"}
	case code == exitHolderConflict:
		kinds = []string{"holder_conflict"}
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
