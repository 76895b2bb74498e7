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
		"run k -w forever -- true":                       "waiting for the lock k",
		"acquire --lease=30s k -w 100h --addr " + silent: "waiting up to 100h0m0s for a server at " + silent,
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

func TestAJobInCISaysWhoIsInItsWay(t *testing.T) {
	s := newScene(t)
	wantCode(t, s.command("ticket acquire staging --holder-id pr-12"), 0)
	s.start("env CI=true ticket acquire staging --holder-id pr-13 2>said")
	s.awaitText("said", "staging: held by pr-12")
}
