package main

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/test/kit/terminal"
)

// onTerminal runs cmd with its output on a terminal, and returns that output.
func onTerminal(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	master, slave := terminal.Open(t)
	cmd.Stdout, cmd.Stderr = slave, slave
	err := cmd.Start()
	slave.Close()
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for b := make([]byte, 4096); ; {
		n, err := master.Read(b)
		text.Write(b[:n])
		if err != nil {
			break // its last user has exited
		}
	}
	_ = cmd.Wait() // other tests check its exit code
	return text.String()
}

func TestATerminalShowsTheEscapesOfAKeyAsText(t *testing.T) {
	t.Parallel()
	s := serve(t)
	const key = "a\x1b[2J"
	for _, args := range [][]string{
		{"key", key}, {"acquire", key, "--take=1", "--holder-id=job", "--lease=1h"}, {"renew", key, "--holder-id=job", "--lease=1h"},
	} {
		if shown := onTerminal(t, ticket(t, s, args...)); !strings.Contains(shown, `"a\x1b[2J"`) || strings.Contains(shown, key) {
			t.Errorf("%s shows %q", args[0], shown)
		}
		if piped, _ := wantCode(t, ticket(t, s, args...), 0); !strings.HasSuffix(piped, key+"\n") {
			t.Errorf("%s gives a script %q", args[0], piped)
		}
	}
}

func TestOnlyScriptsGetTheOwnerColumn(t *testing.T) {
	t.Parallel()
	s := serve(t)
	take(t, s, "k", time.Second, time.Minute)
	piped, _ := wantCode(t, ticket(t, s, "locks"), 0)
	for text, want := range map[string]string{piped: "KEY TOKEN OWNER HELD", onTerminal(t, inEnv(ticket(t, s, "locks"), "NO_COLOR=1")): "KEY TOKEN HELD"} {
		header, row, _ := strings.Cut(text, "\n")
		columns := strings.Fields(header)
		if !strings.HasPrefix(strings.Join(columns, " "), want) || len(strings.Fields(row)) != len(columns) {
			t.Errorf("want %s, got:\n%s", want, text)
		}
	}
}

func TestColoursAreForTerminals(t *testing.T) {
	t.Parallel()
	s := serve(t)
	take(t, s, "k", time.Second, time.Minute)
	locks := func(env ...string) string {
		return onTerminal(t, inEnv(ticket(t, s, "locks"), append([]string{"TERM=xterm", "NO_COLOR="}, env...)...))
	}
	if text := locks(); !strings.Contains(text, string(output.Bold)+"KEY") || !strings.Contains(text, "\x1b[0m") {
		t.Errorf("no colours on a terminal: %q", text)
	}
	for _, env := range []string{"NO_COLOR=1", "TERM=dumb", "TERM="} {
		if text := locks(env); strings.Contains(text, "\x1b") {
			t.Errorf("colours in spite of %s: %q", env, text)
		}
	}
	for _, args := range [][]string{{"locks"}, {"status"}, {"acquire", "--lease=30s", "k", "--wait=0s"}} {
		_, stdout, stderr := finish(t, inEnv(ticket(t, s, args...), "TERM=xterm", "NO_COLOR="))
		if strings.Contains(stdout+stderr, "\x1b") {
			t.Errorf("%q: colours without a terminal: %q", args, stdout+stderr)
		}
	}
	if text := onTerminal(t, inEnv(ticket(t, s, "status"), "TERM=xterm", "NO_COLOR=")); !strings.Contains(text, string(output.Green)+"OK: ") {
		t.Errorf("got %q", text)
	}
	if text := onTerminal(t, inEnv(ticket(t, s, "acquire", "--lease=30s", "k", "--wait=0s"), "TERM=xterm", "NO_COLOR=")); !strings.Contains(text, string(output.Red)+"ticket:") {
		t.Errorf("got %q", text)
	}
}
