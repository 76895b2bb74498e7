package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/test/kit/require"
)

func TestThreeCommandsWithALimitOfTwo(t *testing.T) {
	t.Parallel()
	s := serve(t)
	run := []string{"run", "gpu", "--limit=2", "--wait=1m", "--", "sh", "-c", "echo $TICKET_PLACE; cat"}
	start := func(want string) (stop func()) {
		cmd := ticket(t, s, run...)
		stdin, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		place, stderr := running(t, cmd)
		host, _ := os.Hostname()
		list, _ := wantCode(t, ticket(t, s, "locks"), 0)
		if note := fmt.Sprintf("@%s pid %d sh\n", host, cmd.Process.Pid); place != want || !strings.Contains(list, note) {
			t.Errorf("place %s, want %s and %q in\n%s", place, want, note, list)
		}
		return func() { stdin.Close(); waitFor(t, cmd, 0, stderr) }
	}
	defer start("0")()
	stopSecond := start("1")
	var output strings.Builder
	third := ticket(t, s, run...)
	third.Stdout = &output
	if err := third.Start(); err != nil {
		t.Fatal(err)
	}
	require.Eventually(t, "the third waits", func() bool { return hasWaiter(t, s) })
	stopSecond()
	if waitFor(t, third, 0, &output); output.String() != "1\n" {
		t.Errorf("the third got place %q", &output)
	}
}

func TestReadersAreNamedAndForcedOutByToken(t *testing.T) {
	t.Parallel()
	s := serve(t)
	refusedFor := func(want string) {
		// TICKET_LIMIT is for ticket locks, and must not let a writer in.
		writer := inEnv(ticket(t, s, "acquire", "--lease=30s", "k", "-w", "10ms"), "TICKET_LIMIT=100")
		if _, stderr := wantCode(t, writer, exit.NotAcquired); !strings.Contains(stderr, " held by "+want+" for ") {
			t.Errorf("printed %q, want %s", stderr, want)
		}
	}
	token, _ := wantCode(t, ticket(t, s, "acquire", "k", "--shared", "--lease=1h", "--note=backup"), 0)
	wantCode(t, ticket(t, s, "acquire", "k", "--shared", "--lease=1h", "--note=report"), 0)
	wantCode(t, ticket(t, s, "force-release", "k"), exit.No)
	refusedFor("backup and 1 more")
	wantCode(t, ticket(t, s, "force-release", "k", strings.TrimSpace(token)), 0)
	refusedFor("report")
}

func TestSeveralKeysAreRenewedAndReleasedTogether(t *testing.T) {
	t.Parallel()
	s := serve(t)
	token, _ := wantCode(t, ticket(t, s, "acquire", "b a", "--all", "--lease=1h"), 0)
	wantCode(t, ticket(t, s, "acquire", "--lease=30s", "b c", "--all", "-n"), exit.NotAcquired)
	wantCode(t, ticket(t, s, "acquire", "--lease=30s", "a,b", "-n"), 0)
	wantCode(t, ticket(t, s, "renew", "b a", strings.TrimSpace(token), "--lease=1h"), 0)
	wantCode(t, ticket(t, s, "release", "b a", strings.TrimSpace(token)), 0)
	wantCode(t, ticket(t, s, "run", "a b c", "--all", "-n", "true"), 0)
}
