package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/server"
	"ticketing/server/servertest"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestCommandsNameTheLimitOnLeases(t *testing.T) {
	t.Parallel()
	limited := servertest.StartWithMaxLease(t, time.Hour)
	s := sceneAround(t, &cluster.Server{Addr: limited.Addrs()[0], HTTP: limited.HTTPAddrs()[0]})
	token, _ := wantCode(t, s.command("ticket acquire held --lease 1h"), 0)
	held := "held " + strings.TrimSpace(token)
	for line, code := range map[string]int{
		"acquire k --lease 61m":                            exit.NotAcquired,
		"acquire 'a b' --all --lease 61m -n":               exit.NotAcquired,
		"run held --lease 61m -E 0 -q -- true":             exit.NotAcquired,
		"run k --at-least 61m --no-linger -- true":         exit.NotAcquired,
		"run held --at-least 61m --no-linger -E 0 -- true": exit.NotAcquired,
		"renew " + held + " --lease 61m":                   exit.Usage,
		"release " + held + " --after 61m":                 exit.Usage,
	} {
		if _, stderr := wantCode(t, s.command("ticket "+line), code); !strings.Contains(stderr, "limit of 1h0m0s (--max-lease)") {
			t.Errorf("%s printed %q", line, stderr)
		}
	}
	if status, _ := wantCode(t, s.command("ticket status"), 0); !hasPieces(status, "max lease…1h0m0s\n") {
		t.Errorf("ticket status printed\n%s", status)
	}
	wantCode(t, s.command("ticket release "+held), 0)
	s.wantEnd(s.start("ticket run k --at-least 1h --no-linger -- true"), "exit status 0")
	s.wantDone(3600)
}

func TestAtLeastMayExceedTheLimitIfTicketStaysToRenew(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	for name, flags := range map[string]string{"renewing": "", "renewing only after the command": "--no-keep", "a semaphore": "--limit 2"} {
		t.Run(name, func(t *testing.T) {
			limited := servertest.StartWithMaxLease(t, time.Hour)
			s := sceneAround(t, &cluster.Server{Addr: limited.Addrs()[0], HTTP: limited.HTTPAddrs()[0]})
			cmd := s.start("ticket run k --lease 1h --at-least 2h " + flags + " -- work brief")
			s.awaitExit(s.await("done").pid)
			if locks := heldLocks(t, s.server); len(locks) != 1 || locks[0].Done {
				t.Errorf("after the command, the locks are %+v", locks)
			}
			s.must(cmd.Process.Signal(syscall.SIGTERM))
			_ = cmd.Wait() // its exit code depends on whether it has collected the command yet
			wantFree(t, ticket(t, s.server))
		})
	}
}

// The conformance suite has the default lease that follows the limit.
func TestRunShortensNoLeaseThatWasChosenOrWouldBeTooShort(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		limit time.Duration
		line  string
	}{
		"the variable is a choice":    {10 * time.Second, "env TICKET_LEASE=30s ticket run k -- true"},
		"no time to stop the command": {249 * time.Millisecond, "env TICKET_LEASE= ticket run k -- true"},
	} {
		t.Run(name, func(t *testing.T) {
			s := sceneAround(t, &cluster.Server{Addr: servertest.StartWithMaxLease(t, c.limit).Addrs()[0]})
			want := fmt.Sprintf("lease of 30s is longer than the server's limit of %v", c.limit)
			if _, stderr := wantCode(t, s.command(c.line), exit.NotAcquired); !strings.Contains(stderr, want) {
				t.Errorf("ticket printed %q", stderr)
			}
		})
	}
}

func TestABlankVariableChoosesNoLease(t *testing.T) {
	t.Parallel()
	s := sceneAround(t, &cluster.Server{Addr: servertest.StartWithMaxLease(t, 29*time.Second).Addrs()[0]})
	wantCode(t, s.command("env TICKET_LEASE=' ' ticket run k -- true"), 0)
}

// limitLeases restarts members with --max-lease, one at a time.
func (s *stage) limitLeases(limit time.Duration, nodes ...int) {
	for _, node := range nodes {
		s.awaitFormed()
		s.restart(node, func(cfg *server.Config) { cfg.MaxLease = limit })
	}
	s.awaitFormed()
}

func TestTheLeadersLimitCountsAndTheDoctorSaysWhenTheBoundHolds(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := stageCluster(t, steadyLeader)
	s.flags = append(s.flags, "--addr", strings.Join(s.lockAddrs(), ","))
	// Both the client and the HTTP call go to node 1 first, while node 2 leads.
	acquire := func(key string, wantCode, wantStatus int, wantText string) {
		t.Helper()
		s.lead(2)
		code, _, stderr := s.ticket("acquire", key, "--lease", "2h")
		response := require.Value(http.Post(fmt.Sprintf("http://%s/acquire?key=%s/http&lease=2h", s.servers[0].Addresses().HTTP, key), "", nil))
		defer response.Body.Close()
		status, body := response.StatusCode, string(require.Value(io.ReadAll(response.Body)))
		if code != wantCode {
			t.Errorf("%s: exit code %d, %s", key, code, stderr)
		}
		if status != wantStatus || !strings.Contains(body, wantText) {
			t.Errorf("%s: over HTTP: status %d, %s", key, status, body)
		}
	}

	s.limitLeases(time.Minute, 1)
	acquire("old", 0, http.StatusOK, "token")
	const tooLong = "lease_too_long: A lease has …more than --max-lease "
	s.awaitFindings("settings_differ: …--max-lease: 1m0s on node 1; not set on nodes 2 and 3", tooLong+"1m0s")

	s.limitLeases(time.Hour, 2, 3)
	s.limitLeases(3*time.Hour, 1)
	acquire("new", exit.NotAcquired, http.StatusBadRequest, `"max_lease_s":3600`)
	s.awaitFindings("settings_differ: …--max-lease: 3h0m0s on node 1; 1h0m0s on nodes 2 and 3", tooLong+"1h0m0s")

	s.limitLeases(time.Hour, 1)
	s.awaitFindings(tooLong + "1h0m0s")
	for _, key := range []string{"old", "old/http"} {
		if code, stdout, stderr := s.ticket("inspect", key); code != 0 || strings.Contains(stdout, "is not held") {
			t.Errorf("%s should outlast the lower limit: %s%s", key, stdout, stderr)
		}
		if code, _, stderr := s.ticket("force-release", key); code != 0 {
			t.Fatal(stderr)
		}
	}
	if code, _, stderr := s.ticket("acquire", "longest", "--lease", "1h"); code != 0 {
		t.Fatal(stderr)
	}
	s.wantSilence("all leases are within the limit")
}
