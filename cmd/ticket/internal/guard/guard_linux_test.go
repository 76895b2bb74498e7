package guard

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	Main()
	m.Run()
}

// lockWith is a Lock for a job that never starts.
type lockWith struct {
	Lock
	left time.Duration
}

func (lockWith) Lease() time.Duration { return time.Hour }

func (l lockWith) Remaining() time.Duration { return l.left }

func TestTheCommandDoesNotStartAfterASignalOrTooLate(t *testing.T) {
	for _, c := range []struct {
		signal, prevented syscall.Signal
		left              time.Duration
		err               error
	}{
		{syscall.SIGINT, syscall.SIGINT, time.Hour, nil},
		{syscall.SIGTERM, syscall.SIGTERM, time.Hour, nil},
		{syscall.SIGWINCH, 0, 0, ErrTooLate},
	} {
		file := filepath.Join(t.TempDir(), "ran")
		j := Job{
			Path: "/bin/sh", Args: []string{"sh", "-c", `: >"$0"`, file},
			Lock: lockWith{left: c.left}, StopBefore: func(time.Duration) time.Duration { return 0 },
			Signals: make(chan os.Signal, SignalBuffer),
		}
		j.Signals <- c.signal
		result, err := j.Run()
		if _, missing := os.Stat(file); missing == nil || result.Prevented != c.prevented || !errors.Is(err, c.err) {
			t.Errorf("%+v: result %+v, error %v, ran: %v", c, result, err, missing == nil)
		}
	}
}

func TestRecipients(t *testing.T) {
	const guard, hup, term = 2, syscall.SIGHUP, syscall.SIGTERM
	script := []process{
		{pid: 10, parent: guard, group: 10, shell: true},
		{pid: 31, parent: guard, group: 30}, // an orphan
		{pid: 11, parent: 10, group: 10, ignored: 1 << (syscall.SIGINT - 1)},
		{pid: 12, parent: 10, group: 10, running: true}, // a job runner
		{pid: 21, parent: 10, group: 20},
		{pid: 13, parent: 12, group: 10, shell: true}, // its job
		{pid: 14, parent: 13, group: 10},
	}
	left := slices.Clone(script[1:]) // when the script has exited
	for i := 1; i <= 3; i++ {
		left[i].parent = guard
	}
	own := family{guard: guard, command: 10, group: 10, ticketGroup: 5}
	shared, exited := own, own
	shared.ticketGroup, exited.command = 10, 0
	stopping := exited
	stopping.hadSIGTERM = map[int]bool{12: true, 21: true}
	for name, c := range map[string]struct {
		family
		members []process
		action
		stop syscall.Signal
		want []int
	}{
		"everyone":              {own, script, action{term, everyone}, 0, []int{-10, -30, -20}},
		"not ticket's group":    {shared, script, action{term, everyone}, 0, []int{10, -30, 11, 12, -20, 13, 14}},
		"nobody twice":          {stopping, left, action{term, everyone}, 0, []int{-30, 11, 13, 14}},
		"SIGKILL again":         {stopping, left, action{syscall.SIGKILL, everyone}, 0, []int{-30, -10, -20}},
		"the group":             {own, script, action{syscall.SIGINT, insideGroup}, 0, []int{-10}},
		"unsuspended":           {own, script, action{syscall.SIGKILL, unsuspended}, 0, []int{-30, 12, -20}},
		"not a program's jobs":  {own, script, action{hup, inCharge}, 0, []int{10, 11, 12, -20}},
		"a script without jobs": {own, script[:4], action{hup, inCharge}, 0, []int{-10}},
		"outside the group":     {shared, script, action{term, inChargeOutside}, 0, []int{-20}},
		"a second request":      {stopping, left, action{term, inCharge}, term, []int{-30, 11, 12, -20}},
		"left after SIGTERM":    {stopping, left, action{term, unaware}, term, []int{-30, 11}},
		"left after SIGHUP":     {exited, left, action{term, unaware}, hup, []int{-30, 11, 12, -20}},
		"left after SIGINT":     {exited, left, action{term, unaware}, syscall.SIGINT, []int{-30, 11, -20}},
		"parents are unknown":   {own, []process{{pid: 10, group: 10}, {pid: 11, group: 10}, {pid: 21, group: 20}}, action{hup, inCharge}, 0, []int{-10}},
		"nothing can be listed": {exited, []process{{pid: -10, group: 10}}, action{term, unaware}, 0, []int{-10}},
		// To kill(2), 0 and -1 mean far more than was intended.
		"special ids": {shared, []process{{group: 0}, {group: 1}, {group: 10}}, action{term, everyone}, 0, nil},
	} {
		if got := c.recipients(c.members, c.choose(c.members, c.action, c.stop)); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestIsShell(t *testing.T) {
	for program, want := range map[string]bool{
		"/usr/bin/dash": true, "/usr/bin/bash (deleted)": true, "/bin/zsh-5.9": true, "/bin/ksh93": true, "/bin/busybox.nosuid": true, "/usr/bin/make": true,
		"/usr/bin/ssh": false, "/usr/bin/python3.11": false, "/opt/bash/server": false, "": false,
	} {
		if isShell(program) != want {
			t.Errorf("%q: got %v", program, !want)
		}
	}
}

func TestParseStat(t *testing.T) {
	p, ok := parseStat(7, "7 (a) R 1 (b) T 3 5 4 "+strings.Repeat("0 ", 26)+"6 0")
	if !ok || p != (process{pid: 7, parent: 3, group: 5, session: 4, ignored: 6}) {
		t.Errorf("got %+v", p)
	}
	for threads, want := range map[string]bool{"1": true, "2": false} {
		if p, _ := parseStat(7, "7 (a) Z "+strings.Repeat("0 ", 16)+threads+strings.Repeat(" 0", 13)); p.dead != want {
			t.Errorf("a zombie with %s threads is read as %+v", threads, p)
		}
	}
	if _, ok := parseStat(7, ""); ok {
		t.Error("a process that has vanished is listed")
	}
}
