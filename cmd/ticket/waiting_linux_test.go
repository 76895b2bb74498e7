package main

import (
	"bufio"
	"strings"
	"testing"
	"time"

	"ticketing/test/kit/terminal"
)

func TestATerminalShowsWhatIsAwaited(t *testing.T) {
	t.Parallel()
	s := serve(t)
	take(t, s, "k", time.Second, time.Hour)
	silent := silentAddr(t)
	for args, want := range map[string]string{
		"run k -w forever -- true":           "waiting for the lock k",
		"acquire k -w 100h --addr " + silent: "waiting up to 100h0m0s for a server at " + silent,
	} {
		master, slave := terminal.Open(t)
		cmd := ticket(t, s, strings.Fields(args)...)
		cmd.Stderr = slave
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		slave.Close()
		for lines := bufio.NewScanner(master); !strings.Contains(lines.Text(), want); {
			if !lines.Scan() {
				t.Fatalf("%s never printed %q", args, want)
			}
		}
		cmd.Process.Kill()
		cmd.Wait()
	}
}

func TestATerminalShowsThatASpaceSeparatesKeys(t *testing.T) {
	t.Parallel()
	s := serve(t)
	const want = `2 keys, because a space separates keys: "user:John" "Smith"`
	if got := onTerminal(t, ticket(t, s, "run", "user:John Smith", "true")); !strings.Contains(got, want) {
		t.Errorf("the terminal shows %q", got)
	}
	_, piped := wantCode(t, ticket(t, s, "run", "a b", "true"), 0)
	if got := piped + onTerminal(t, ticket(t, s, "run", "-q", "a b", "true")) + onTerminal(t, ticket(t, s, "run", "a", "true")); strings.Contains(got, "keys") {
		t.Errorf("a pipe, --quiet or one key got %q", got)
	}
}

func TestAJobInCISaysWhoIsInItsWay(t *testing.T) {
	s := newScene(t)
	wantCode(t, s.command("ticket acquire staging --holder-id pr-12"), 0)
	s.start("env CI=true ticket acquire staging --holder-id pr-13 2>said")
	s.awaitText("said", "staging: held by pr-12")
}
