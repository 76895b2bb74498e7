package main

import (
	"regexp"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
)

func TestInspectSaysWhoHoldsAKey(t *testing.T) {
	t.Parallel()
	s := serve(t)
	wantCode(t, ticket(t, s, "acquire", "role", "--lease=1h", "--note=web-1:8080"), 0)
	wantCode(t, ticket(t, s, "acquire", "odd", "--lease=1h", "--note=\x1b[2J"), 0)
	for range 2 {
		wantCode(t, ticket(t, s, "acquire", "catalogue", "--lease=1h", "--shared", "--note=reader"), 0)
	}
	for _, test := range []struct{ name, args, want string }{
		{"a free key", "free", `free is not held; 0 waiting`},
		{"a free key in JSON", "free --json", `{"key":"free","holders":0,"waiters":0,"holder":null}`},
		{"a held key", "role", `role is held by web-1:8080 for \S+ so far; 0 waiting`},
		{"a held key in JSON", "role --json", `{"key":"role","holders":1,"waiters":0,"holder":` +
			`{"note":"web-1:8080","address":"127.0.0.1:\d+","held_s":[\d.]+,"remaining_s":3\d{3}[\d.]*,"done":false}}`},
		{"a shared key", "catalogue", `catalogue is held by reader and 1 more for .*`},
		{"a note that would control the terminal", "odd", `odd is held by [^\x1b]*`},
	} {
		t.Run(test.name, func(t *testing.T) {
			stdout, _ := wantCode(t, ticket(t, s, strings.Fields("inspect "+test.args)...), 0)
			if !regexp.MustCompile("^" + test.want + "\n$").MatchString(stdout) {
				t.Errorf("printed %q, want %s", stdout, test.want)
			}
		})
	}
}

func TestInspectFailsInAWaitingPeriod(t *testing.T) {
	t.Parallel()
	s := serveProcess(t, "--grant-after=1h")
	stdout, stderr := wantCode(t, ticket(t, s, "inspect", "role", "--json"), exit.No)
	if stdout != "" || !strings.Contains(stderr, `"reason":"unreachable"`) || !strings.Contains(stderr, "after a start without stored locks") {
		t.Errorf("printed %q and %q", stdout, stderr)
	}
}
