package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/proto/prototest"
)

func TestKeyPrintsTheKeyOfAName(t *testing.T) {
	for _, v := range append(prototest.Names(t), prototest.Name{About: "not UTF-8", Name: "caf\xe9"}) {
		var stdout, stderr bytes.Buffer
		code := run([]string{"key", "--", v.Name}, &stdout, &stderr)
		if v.Key == "" && (code != exit.Usage || stdout.Len() > 0 || !strings.Contains(stderr.String(), "the name")) ||
			v.Key != "" && (code != 0 || stdout.String() != v.Key+"\n") {
			t.Errorf("%s: exit code %d, output %q, errors %.200q", v.About, code, &stdout, &stderr)
		}
	}
	if got, _ := wantCode(t, ticket(t, nil, "key", "--json", " "), 0); got != `{"key":"_#36a9e7f1c95b82ffb99743e0c5c4ce95"}`+"\n" {
		t.Errorf("--json prints %q", got)
	}
}

func TestASpaceNeedsAFlagThatAsksForSeveralKeys(t *testing.T) {
	t.Parallel()
	s := serve(t)
	const name = "monthly report"
	for _, args := range [][]string{
		{"run", name, "true"}, {"run", name, "-nq", "-E", "0", "--", "true"}, {"run", name, "--shared", "true"},
		{"acquire", name}, {"acquire", name, "--holder-id=job", "--lease=1h"},
	} {
		if _, got := wantCode(t, inEnv(ticket(t, s, args...), "TICKET_ALL=true"), exit.Usage); !strings.Contains(got, "--all") || !strings.Contains(got, "ticket key") {
			t.Errorf("%q prints %q", args, got)
		}
	}
	wantCode(t, ticket(t, s, "run", name, "--all", "--take=2", "true"), exit.Usage)
	for _, args := range [][]string{{name, "--all"}, {name, "--all", "--shared"}, {name, "--take=2"}, {"report", "--all"}} {
		inner := []string{"--", program(t), "run", "report", "-nq", "-E", "9", "true"}
		if _, got := wantCode(t, ticket(t, s, slices.Concat([]string{"run"}, args, inner)...), 9); got != "" {
			t.Errorf("%q prints %q", args, got)
		}
	}
}

func TestAWordOfTheCommandIsNotTakenForTheKey(t *testing.T) {
	t.Parallel()
	s := serve(t)
	for _, args := range []string{"-- env true", "-q -- env true", "--note k -- env true", "-- env -- true", "-- misspelt true", "-- true"} {
		if _, got := wantCode(t, ticket(t, s, strings.Fields("run "+args)...), exit.Usage); !strings.Contains(got, "no key before --") {
			t.Errorf("%q prints %q", args, got)
		}
	}
	for _, args := range []string{"env true", "env -- true", "k -- env -- true", "k env -- true", "-- -k true", "-n -- -k -- true", "-- nightly-job -- true"} {
		wantCode(t, ticket(t, s, strings.Fields("run "+args)...), 0)
	}
}

func TestTheErrorForANameLeadsToTicketKey(t *testing.T) {
	t.Parallel()
	s := serve(t)
	check := func(code int, leads bool, args ...string) {
		t.Helper()
		if _, got := wantCode(t, ticket(t, s, args...), code); strings.Contains(got, "ticket key") != leads {
			t.Errorf("%q prints %q", args, got)
		}
	}
	long := strings.Repeat("x", 129)
	for _, command := range []string{"force-release", "inspect", "locks", "waiters", "history", "watch"} {
		check(exit.Usage, true, command, "monthly report")
	}
	for _, name := range []string{long, "two\nlines", "two  spaces", "bye bye", "a b c d e f g h i j k l m n o p q"} {
		check(exit.Usage, true, "run", name, "true")
	}
	check(exit.Usage, true, "acquire", "--lease=30s", long)
	for _, command := range []string{"renew", "release"} {
		check(exit.Usage, true, command, long, "1")
		check(exit.No, true, command, "monthly report", "1")
		check(exit.No, false, command, "report", "1")
	}
	for _, noName := range []string{"", "caf\xe9"} {
		check(exit.Usage, false, "acquire", "--lease=30s", noName)
	}
}
