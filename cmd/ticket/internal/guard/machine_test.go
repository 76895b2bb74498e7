package guard

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// play runs a machine with a lease of 20 s against events ("MILLISECONDS EVENT
// [SIGNAL]"), waking it only when it asks. It returns what the machine did, without
// the repetitions of SIGKILL.
func play(m *machine, script string) string {
	var trace []string
	var now time.Duration
	var last action
	var wasStuck bool
	runUntil := func(end time.Duration) {
		for ; now < end && !m.done; now = min(m.wake(now), end) {
			for _, a := range m.step(now) {
				if a != last || a.signal != syscall.SIGKILL {
					to := []string{"all", "group", "in charge", "outside", "unaware", "unsuspended"}[a.to]
					trace = append(trace, fmt.Sprint(now.Milliseconds(), " ", unix.SignalName(a.signal)[3:], " ", to))
				}
				last = a
			}
			if m.stuck && !wasStuck {
				trace, wasStuck = append(trace, fmt.Sprint(now.Milliseconds(), " stuck")), true
			}
			if m.done {
				trace = append(trace, fmt.Sprint(now.Milliseconds(), map[bool]string{false: " done", true: " lost"}[m.lost]))
			}
		}
	}
	for event := range strings.SplitSeq(script, ", ") {
		var ms time.Duration
		var what, name string
		fmt.Sscan(event, &ms, &what, &name)
		runUntil(ms * time.Millisecond)
		s := unix.SignalNum("SIG" + name)
		map[string]func(){
			"pause":   func() { now += time.Minute; m.exit(now, 0, false) }, // the command exits before the guard runs again
			"renew":   func() { m.renew(now + m.Lease) },
			"revoke":  func() { m.revoke(now) },
			"abandon": m.abandon,
			"ticket":  func() { m.see(now, s, byTicket) },
			"guard":   func() { m.see(now, s, byGuard) },
			"witness": func() { m.see(now, s, byWitness) },
			"suspend": func() { m.suspended = true },
			"resume":  func() { m.resume(now) },
			"exit":    func() { m.exit(now, s, false) },
			"fail":    func() { m.exit(now, 0, true) },
			"collect": func() { m.collected = true },
			"daemons": func() { m.onlyDaemons = true },
			"empty":   func() { m.empty = true },
			"sleep":   func() { now += time.Minute },
			"wait":    func() {},
		}[what]()
	}
	runUntil(now + time.Second)
	return strings.Join(trace, ", ")
}

func testMachine(p placement) *machine {
	return newMachine(settings{Timing: Timing{20 * time.Second, 20 * time.Second, 5 * time.Second}, Placement: p})
}

func playAll(t *testing.T, p placement, cases map[string][2]string) {
	for name, c := range cases {
		if got := play(testMachine(p), c[0]); got != c[1] {
			t.Errorf("%s: %s\n got %s\nwant %s", name, c[0], got, c[1])
		}
	}
}

func TestDeadlines(t *testing.T) {
	const expiredSuspended = "15000 TERM all, 19950 KILL unsuspended, "
	playAll(t, backgroundGroup, map[string][2]string{
		"no renewal":           {"20000 exit KILL, 20000 empty", "15000 TERM all, 19950 KILL all, 20000 lost"},
		"renewal just in time": {"14999 renew, 35000 wait", "29999 TERM all, 34949 KILL all"},
		"late renewal":         {"16000 renew, 25000 exit, 25000 empty", "15000 TERM all, 25000 lost"},
		"survivor":             {"15001 exit, 20000 empty", "15000 TERM all, 19950 KILL all, 20000 lost"},
		"forced release":       {"1000 revoke, 6000 wait", "1000 TERM all, 5950 KILL all"},
		"late forced release":  {"18000 revoke, 20000 wait", "15000 TERM all, 19950 KILL all"},
		"ticket dies":          {"7 abandon, 20000 wait", "7 TERM all, 19950 KILL all"},
		"the machine sleeps":   {"0 sleep", "60000 TERM all, 60000 KILL all"},
		"exit during a pause":  {"0 pause, 60001 empty", "60000 TERM all, 60000 KILL all, 60001 lost"},

		"fg in time":             {"1 suspend, 9000 resume, 9001 renew, 21000 wait", ""},
		"fg just before the end": {"1 suspend, 19900 resume", "15000 TERM all, 19950 KILL all"},
		"fg after the end":       {"1 suspend, 60000 revoke, 60000 resume, 62000 wait", expiredSuspended + "62000 KILL all"},
		"only one grace":         {"1 suspend, 60000 resume, 60001 suspend, 70000 resume", expiredSuspended + "70000 KILL all"},
		"nobody can type fg":     {"1 suspend, 7 abandon", "7 TERM all, 7 CONT all"},
		"the same after the end": {"1 suspend, 60000 abandon", expiredSuspended + "60000 KILL all"},
	})
	m := testMachine(backgroundGroup)
	m.StopBefore = 0
	if got := play(m, "20000 wait"); got != "19900 TERM all, 19950 KILL all" {
		t.Errorf("without notice: %s", got)
	}
}

func TestTheEndOfTheCommand(t *testing.T) {
	playAll(t, foregroundGroup, map[string][2]string{
		"no waiting":             {"5 exit, 5 empty", "5 done"},
		"daemon":                 {"5 exit", "35 done"},
		"daemon after SIGUSR1":   {"0 ticket USR1, 100 exit", "30 USR1 in charge, 130 done"},
		"slow child":             {"0 ticket TERM, 31 exit TERM, 3000 empty", "30 TERM in charge, 61 TERM unaware, 3000 done"},
		"killed shell":           {"0 exit KILL, 3000 empty", "30 TERM unaware, 3000 done"},
		"orphans of orphans":     {"0 exit KILL, 2000 collect, 3000 empty", "30 TERM unaware, 2000 TERM unaware, 3000 done"},
		"lost while stopping":    {"0 ticket TERM, 1000 revoke", "30 TERM in charge, 1000 TERM all"},
		"Ctrl-C seen after exit": {"0 exit, 10 witness INT, 3000 empty", "30 TERM unaware, 3000 done"},
		"handled Ctrl-C":         {"0 witness INT, 10000 renew, 20000 renew, 30000 wait", ""},
		"stubborn child":         {"0 exit INT, 10000 renew, 20000 empty", "30 TERM unaware, 15030 TERM all, 19980 KILL all, 20000 done"},
	})
}

func TestEndingLeftovers(t *testing.T) {
	for name, c := range map[string][2]string{
		"none":                     {"5 exit, 5 empty", "5 done"},
		"tee":                      {"0 exit, 400 empty", "400 done"},
		"daemon":                   {"0 exit, 600 empty", "500 TERM unaware, 600 done"},
		"stubborn daemon":          {"0 exit, 10000 renew, 20500 empty", "500 TERM unaware, 15500 TERM all, 20450 KILL all, 20500 done"},
		"no renewal":               {"14900 exit, 20000 empty", "15000 TERM all, 19950 KILL all, 20000 done"},
		"forced release":           {"0 exit, 1000 revoke, 6000 empty", "500 TERM unaware, 1000 TERM all, 5950 KILL all, 6000 done"},
		"lost before the exit":     {"15001 exit, 16000 empty", "15000 TERM all, 16000 lost"},
		"killed shell":             {"0 exit KILL, 3000 empty", "30 TERM unaware, 3000 done"},
		"cancelled after the exit": {"0 exit, 100 ticket TERM, 3000 empty", "130 TERM in charge, 130 TERM unaware, 3000 done"},
	} {
		m := testMachine(backgroundGroup)
		m.leftovers = EndLeftovers
		if got := play(m, c[0]); got != c[1] {
			t.Errorf("%s: %s\n got %s\nwant %s", name, c[0], got, c[1])
		}
	}
}

func TestOnlyAFailureEndsLeftoversByDefault(t *testing.T) {
	for name, c := range map[string]struct {
		script, want string
		spares       bool
	}{
		"success":            {"0 exit", "30 done", false},
		"none":               {"5 fail, 5 empty", "5 done", true},
		"only a daemon":      {"0 fail, 0 daemons", "30 done", true},
		"job":                {"0 fail, 600 daemons", "500 TERM unaware, 600 done", true},
		"the guard's echo":   {"0 fail, 501 witness TERM, 600 daemons", "500 TERM unaware, 600 done", true},
		"no renewal":         {"0 fail, 20000 empty", "500 TERM unaware, 15000 TERM all, 19950 KILL all, 20000 done", true},
		"Ctrl-C seen later":  {"0 fail, 0 daemons, 10 witness INT, 600 empty", "30 TERM unaware, 600 done", false},
		"lost before it did": {"15001 fail, 16000 empty", "15000 TERM all, 16000 lost", false},
	} {
		m := testMachine(foregroundGroup)
		m.leftovers = EndAfterFailure
		if got := play(m, c.script); got != c.want || m.sparesDaemons() != c.spares {
			t.Errorf("%s: %s\n got %s\nwant %s\ndaemons are spared: %v", name, c.script, got, c.want, m.sparesDaemons())
		}
	}
}

// The time limit is 10 s. Unless a script says "empty", some process cannot be ended.
func TestAJobWithATimeLimitAlwaysEnds(t *testing.T) {
	const atTheLimit = "10000 KILL all, 15000 stuck, 15000 "
	for name, c := range map[string][2]string{
		"in time":              {"9999 exit, 9999 empty", "9999 done"},
		"killed":               {"10001 exit KILL, 10001 empty", "10000 KILL all, 10001 done"},
		"slow to die":          {"14999 exit KILL, 14999 empty", "10000 KILL all, 14999 done"},
		"leftover is killed":   {"0 exit, 10001 empty", "500 TERM unaware, 10000 KILL all, 10001 done"},
		"the command is stuck": {"9000 renew, 60000 wait", atTheLimit + "done"},
		"a leftover is stuck":  {"0 exit, 60000 wait", "500 TERM unaware, " + atTheLimit + "done"},
		"asked to stop":        {"0 ticket TERM, 9000 renew, 60000 wait", "30 TERM in charge, " + atTheLimit + "done"},
		"suspended":            {"1 suspend, 9000 renew, 60000 wait", atTheLimit + "done"},
		"ticket dies":          {"7 abandon, 60000 wait", "7 TERM all, " + atTheLimit + "lost"},
		"lost":                 {"0 revoke, 60000 wait", "0 TERM all, 4950 KILL all, 9950 stuck, 9950 lost"},
		"lost while suspended": {"0 suspend, 0 revoke, 60000 wait", "0 TERM all, 4950 KILL unsuspended, " + atTheLimit + "lost"},
		"continued too late":   {"0 suspend, 0 revoke, 9000 resume, 60000 wait", "0 TERM all, 4950 KILL unsuspended, " + atTheLimit + "lost"},
	} {
		m := testMachine(backgroundGroup)
		m.leftovers, m.timeLimit = EndLeftovers, 10*time.Second
		if got := play(m, c[0]); got != c[1] {
			t.Errorf("%s: %s\n got %s\nwant %s", name, c[0], got, c[1])
		}
	}
}

func TestALeftoverThatCannotBeEndedKeepsTheLock(t *testing.T) {
	const script = "0 exit, 10000 renew, 20000 renew, 30000 renew"
	m := testMachine(backgroundGroup)
	m.leftovers = EndLeftovers
	if got := play(m, script); got != "500 TERM unaware, 15500 TERM all, 20450 KILL all, 25450 stuck" || m.lost {
		t.Errorf("got %s, lost: %v", got, m.lost)
	}
	const now = 31 * time.Second
	if pause := m.wake(now) - now; pause < time.Second {
		t.Errorf("the guard lists all processes every %v", pause)
	}
	m.empty = true
	if m.step(now); !m.done {
		t.Error("the guard waits on after the last process has exited")
	}
}

func TestSignalsArriveOnce(t *testing.T) {
	playAll(t, sharedGroup, map[string][2]string{
		"kill":             {"0 ticket INT", "30 INT group"},
		"quit and suspend": {"0 ticket QUIT, 0 ticket TSTP, 0 ticket CONT", "30 QUIT group, 30 TSTP group, 30 CONT group"},
		"twice":            {"0 ticket INT, 31 ticket INT", "30 INT group, 61 INT group"},
		"in order":         {"0 ticket USR2, 0 ticket HUP", "30 USR2 in charge, 30 HUP in charge"},
		"Ctrl-C":           {"0 ticket INT, 29 witness INT", ""},
		"witness first":    {"0 witness INT, 29 ticket INT", ""},
		"other signal":     {"0 ticket INT, 1 witness WINCH", "30 INT group"},
		"timeout":          {"0 ticket TERM, 1 ticket TERM, 1 witness TERM", "30 TERM outside"},
		"systemd":          {"0 ticket TERM, 1 guard TERM, 1 exit TERM, 2 witness TERM", ""},
		"kill $PPID":       {"0 guard HUP", "30 HUP in charge"},
	})
	playAll(t, foregroundGroup, map[string][2]string{
		"echo": {"0 ticket HUP, 31 witness HUP, 32 ticket HUP", "30 HUP in charge, 62 HUP in charge"},
	})
}

func TestSIGINTThatComesTooLateIsNotCountedAsDelivered(t *testing.T) {
	for script, want := range map[string]bool{"0 ticket INT, 31 exit, 31 empty": true, "0 ticket INT, 29 exit, 29 empty": false} {
		m := testMachine(backgroundGroup)
		if play(m, script); m.gotSIGINT != want {
			t.Errorf("%s: delivered is %v", script, m.gotSIGINT)
		}
	}
}
