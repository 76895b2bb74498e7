//go:build compat

package compat

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// observeSharingCommands notes the commands and flags of ticket that came with rules 3.
func observeSharingCommands(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	for _, line := range []string{
		"acquire gpu --limit 2 --lease 1h --note first --json",
		fmt.Sprint("renew gpu --lease 2h --json ", nthToken(1)), "renew gpu 1 --json",
		"run gpu -n -- true", "run gpu -n -E 9 -- true", "run gpu -n -q -- true", "run gpu -w 50ms -- true",
		"acquire doc --shared --lease 1h", "run doc --shared -n -- true", "acquire doc --shared --limit 2",
		"run job --at-least 10ms --stop-before 1s -- true", "acquire long --lease 1000h",
		"ls --json", "watch gpu --count 1 --json",
		fmt.Sprint("force-release gpu ", nthToken(2)), fmt.Sprint("force-release gpu --json ", nthToken(1)),
		"history --json", "history gpu --limit 1", "upgrade", "upgrade --json", "version", "help run",
	} {
		f.addResult("ticket "+line, run(t, v.ticket(t, s, strings.Fields(line)...)))
	}
	r := run(t, v.ticket(t, s, "run", "pool", "--limit", "3", "--", "sh", "-c", "echo $TICKET_PLACE"))
	f.add("ticket run --limit: $TICKET_PLACE", strconv.Quote(string(r.stdout)))
	f.addResult("ticket acquire 'a b' --json", run(t, v.ticket(t, s, "acquire", "a b", "--json")))
	f.add("ticket acquire b -n, while 'a b' is held", run(t, v.ticket(t, s, "acquire", "b", "-n")).end)
}

// An older server must not take a bulk release for anything else.
func TestABulkReleaseSaysThatAServerIsTooOld(t *testing.T) {
	forEach(t, []version{release100, release110, release120}, func(t *testing.T, released version) {
		s := released.serveInMemory(t)
		connect2(t, s.Addr, "").exchange(acquire2(0, 3600, 1, "held"), 1)
		if r := run(t, today.ticket(t, s, "force-release", "--prefix", "held", "--yes")); r.end == succeeded || !strings.Contains(string(r.stderr), "too old") {
			t.Errorf("%s\n%s%s", r.end, r.stdout, r.stderr)
		}
		if r := run(t, today.ticket(t, s, "locks")); !strings.Contains(string(r.stdout), "held") {
			t.Errorf("the lock is gone:\n%s%s", r.stdout, r.stderr)
		}
	})
}

// The commands on an operator's machine are upgraded before the servers, or after them.
func TestCommandsTalkToServersOfAnotherVersion(t *testing.T) {
	forEachRelease(t, func(t *testing.T, released version) {
		for commands, server := range map[version]version{released: today, today: released} {
			s := server.serveInMemory(t)
			connect2(t, s.Addr, "").exchange(acquire2(0, 3600, 1, "held"), 1)
			for _, line := range []string{"run job -- true", "status", "locks", "force-release held"} {
				if r := run(t, commands.ticket(t, s, strings.Fields(line)...)); r.end != succeeded {
					t.Errorf("ticket %s of %s with a server of %s: %s\n%s%s", line, commands, server, r.end, r.stdout, r.stderr)
				}
			}
		}
	})
}
