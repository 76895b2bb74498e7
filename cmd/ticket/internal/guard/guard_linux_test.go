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
	members := []process{
		{pid: 10, group: 10},
		{pid: 11, group: 10, ignored: 1 << (syscall.SIGINT - 1)},
		{pid: 12, group: 10, running: true},
		{pid: 21, group: 20},
	}
	own, shared := family{command: 10, group: 10, ticketGroup: 5}, family{command: 11, group: 10, ticketGroup: 10}
	for _, c := range []struct {
		family
		to   target
		want []int
	}{
		{own, everyone, []int{-20, -10}},
		{own, insideGroup, []int{-10}},
		{own, outsideGroup, []int{-20}},
		{own, unaware, []int{-20, 11}},
		{own, unsuspended, []int{-20, 12}},
		{shared, everyone, []int{-20, 10, 11, 12}},
	} {
		if got := c.recipients(members, c.to, syscall.SIGINT); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
	// To kill(2), 0 and -1 mean far more than was intended.
	if got := shared.recipients([]process{{group: 0}, {group: 1}, {group: 10}}, everyone, 0); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestParseStat(t *testing.T) {
	p, ok := parseStat(7, "7 (a) R 1 (b) T 3 5 "+strings.Repeat("0 ", 27)+"6 0")
	if !ok || p != (process{pid: 7, parent: 3, group: 5, ignored: 6}) {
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
