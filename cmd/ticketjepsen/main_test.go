package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/jepsen/record"
)

// program is a file that can be run, in the place of the server.
func program(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ticketd")
	if err := os.WriteFile(path, []byte("#!/bin/sh\nexit 3\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestWrongUsage(t *testing.T) {
	for args, want := range map[string]string{
		"--fly":                    "unknown flag --fly",
		"--for 1s":                 "--for 1s",
		"--for soon":               "--for",
		"--nodes 4":                "--nodes 4",
		"--clients 0":              "--clients 0",
		"--faults kill,flood":      `unknown fault "flood"; choose from kill, `,
		"--workloads contend,golf": `unknown workload "golf"; choose from contend, `,
		"--proxy --netns":          "can't be used together",
		"--program /none/of/this":  "--program",
	} {
		var out, errs strings.Builder
		args := append([]string{"ticketjepsen"}, strings.Fields(args)...)
		if !strings.Contains(strings.Join(args, " "), "--program") {
			args = append(args, "--program", program(t))
		}
		if code := run(args, &out, &errs); code != exitNoVerdict || !strings.Contains(errs.String(), want) {
			t.Errorf("%v: exit %d, want %d and %q:\n%s", args, code, exitNoVerdict, want, errs.String())
		}
	}
}

// A server that can't be started gives no verdict.
func TestNoVerdict(t *testing.T) {
	var out, errs strings.Builder
	code := run([]string{"ticketjepsen", "--proxy", "--faults", "kill", "--program", program(t), "--out", t.TempDir()}, &out, &errs)
	if code != exitNoVerdict || !strings.HasSuffix(out.String(), "no verdict\n") || !strings.Contains(errs.String(), "create the store of node 1") {
		t.Errorf("exit %d\n%s%s", code, out.String(), errs.String())
	}
}

// The same flags again give the same run.
func TestTheCommandThatIsTold(t *testing.T) {
	s, err := flags{For: 90e9, Nodes: 5, Clients: 7, Seed: 3, Faults: "kill,clock", Workloads: "soak", Bug: "b", Proxy: true, Program: program(t), Out: "x"}.check()
	if err != nil {
		t.Fatal(err)
	}
	if got, want := strings.Join(s.again(), " "), "--for 1m30s --faults kill,clock --nodes 5 --clients 7 --seed 3 --workloads soak --proxy --bug b"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if !s.clocks || len(s.workloads) != 1 || len(s.plan.Rounds) == 0 {
		t.Errorf("%+v", s)
	}
}

func TestTheOutcomeComesLast(t *testing.T) {
	for result, want := range map[string]int{record.OK: 0, record.Violated: 1, record.Inconclusive: 2, record.Vacuous: 2} {
		var out strings.Builder
		r := &record.Run{Verdicts: []record.Verdict{{Check: "tokens", Result: result, Told: []string{"why"}}}}
		code := tell(r, nil, settings{command: "ticketjepsen --seed 1"}, &out)
		if lines := strings.Split(strings.TrimSpace(out.String()), "\n"); code != want || lines[len(lines)-1] != result {
			t.Errorf("%s: exit %d\n%s", result, code, out.String())
		}
		if again := strings.Contains(out.String(), "ticketjepsen --seed 1"); again != (want != 0) {
			t.Errorf("%s: the command is told: %v", result, again)
		}
	}
	var out strings.Builder
	r := &record.Run{Verdicts: []record.Verdict{{Check: "tokens", Result: record.OK}}}
	if code := tell(r, os.ErrPermission, settings{}, &out); code != exitNoVerdict {
		t.Errorf("a run of which a part could not be done: exit %d", code)
	}
}
