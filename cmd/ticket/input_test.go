package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ticketing/cmd/ticket/internal/exit"
)

func TestUntidyVariablesAreForgivenAndPassedOn(t *testing.T) {
	t.Parallel()
	s := serve(t)
	cmd := ticket(t, s, "run", "k", "--", "sh", "-c", `printf %s "${TICKET_WAIT-unset}$TICKET_JSON"`)
	for name := range strings.FieldsSeq("WAIT LEASE TLS TLS_CA AUTH_TOKEN_FILE LIMIT NO_KEEP CONFLICT_EXIT_CODE") {
		inEnv(cmd, fmt.Sprintf("TICKET_%s=", name))
	}
	if stdout, _ := wantCode(t, inEnv(cmd, "TICKET_JSON=true\r", "TICKET_ADDR= "+s.Addr+",\r"), 0); stdout != "true\r" {
		t.Errorf("the command saw %q", stdout)
	}
}

func TestFamiliarWordsAndFlags(t *testing.T) {
	t.Parallel()
	s := serve(t)
	for short, long := range map[string]string{"ls": "locks", "help": "--help", "help run": "run --help", "version": "--version"} {
		got, _ := wantCode(t, ticket(t, s, strings.Fields(short)...), 0)
		if want, _ := wantCode(t, ticket(t, s, strings.Fields(long)...), 0); got != want || got == "" {
			t.Errorf("%s prints %q, want %q", short, got, want)
		}
		if short == "help run" && !strings.HasPrefix(got, "Usage: ticket run <key> [flags] -- <command> ...\n       ticket run --pool=FILE [flags] -- <command> ...\n\nRun") {
			t.Errorf("got %q", got)
		}
	}
	wantCode(t, ticket(t, s, "help", "fly"), exit.Usage)
	wantCode(t, ticket(t, s, "acquire", "-w", "100000", "--lease", "3600", "k"), 0)
	wantCode(t, inEnv(ticket(t, s, "run", "-n", "k", "true"), "TICKET_WAIT=forever"), exit.NotAcquired)
}

func TestAnOctalNumberKeepsItsValueAndIsWarnedAbout(t *testing.T) {
	t.Parallel()
	s := serve(t)
	take(t, s, "held", patience, time.Hour)
	for _, tc := range []struct {
		variable, args string
		code           int
		warning        string
	}{
		{"", "run held -nqE010 -- true", 8, "--conflict-exit-code: 010 is read as octal, so it means 8;"},
		{"", "run free --limit 0100 -- true", 0, "--limit: 0100 is read as octal, so it means 64;"},
		{"TICKET_LIMIT=011", "locks", 0, "TICKET_LIMIT: 011 is read as octal, so it means 9;"},
		{"", "release held 020", exit.No, "<token>: 020 is read as octal, so it means 16;"},
		{"TICKET_LIMIT=011", "locks --limit=11", 0, ""},
		{"TICKET_LIMIT=011", "run 010 --limit=07 --wait=010 -- true -E 010", 0, ""},
	} {
		_, stderr := wantCode(t, inEnv(ticket(t, s, strings.Fields(tc.args)...), strings.Fields(tc.variable)...), tc.code)
		if !strings.Contains(stderr, tc.warning) || strings.Contains(stderr, "octal") != (tc.warning != "") {
			t.Errorf("%s %s: printed %q, want %q", tc.variable, tc.args, stderr, tc.warning)
		}
	}
}

func TestMemberCommandsRejectBadNumbers(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"", "remove", "remove 0", "remove 2 45", "remove 4,5", "set 2", "set 8 --address a", "lead", "lead 1 2"} {
		var printed strings.Builder
		if code := run(strings.Fields("member "+line), &printed, &printed); code != exit.Usage {
			t.Errorf("%q: exit code %d: %s", line, code, &printed)
		}
	}
}
