package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"ticketing/cmd/ticket/internal/exit"
)

func devices(n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("gpu%02d", i))
	}
	return keys
}

func TestACommandSeesTheKeysOfTheInnermostPool(t *testing.T) {
	t.Parallel()
	s := serve(t)
	take(t, s, "a", patience, time.Hour)
	const show = ` -- sh -c 'echo "${TICKET_KEYS-unset}"'`
	for line, want := range map[string]string{
		"ticket run 'd c b a' --take 2" + show:                            "b c\n",
		"ticket run 'b c' --take 2" + show:                                "b c\n",
		"ticket run 'b c' --take 1 -- ticket run 'b c d' --take 2" + show: "c d\n",
		"ticket run 'b c' --take 1 -- ticket run 'x y' --all" + show:      "b\n",
		"ticket run 'x y' --all" + show:                                   "unset\n",
		"TICKET_KEYS=mine ticket run x" + show:                            "mine\n",
	} {
		if stdout, stderr := wantCode(t, shell(t, s, s.HTTP, line), 0); stdout != want || stderr != "" {
			t.Errorf("%s printed %q and %q, want %q", line, stdout, stderr, want)
		}
	}
}

func TestAcquirePrintsTheKeysThatItTook(t *testing.T) {
	t.Parallel()
	s := serve(t)
	take(t, s, "a", patience, time.Hour)
	stdout, _ := wantCode(t, ticket(t, s, "acquire", "a b c d", "--take=2", "--lease=1h"), 0)
	token, keys, _ := strings.Cut(strings.TrimSuffix(stdout, "\n"), " ")
	if keys != "b c" {
		t.Errorf("it printed %q", stdout)
	}
	wantCode(t, ticket(t, s, "acquire", "--lease=30s", "a b c d", "--take=2", "-n"), exit.NotAcquired)
	wantCode(t, ticket(t, s, "renew", keys, token, "--lease=1h"), 0)
	wantCode(t, ticket(t, s, "release", keys, token), 0)
	stdout, _ = wantCode(t, ticket(t, s, "acquire", "--lease=30s", "a b c d", "--take=3", "-n", "--json"), 0)
	if !regexp.MustCompile(`^{"key":"b c d","keys":\["b","c","d"\],"token":"\d+","lease_s":30}\n$`).MatchString(stdout) {
		t.Errorf("it printed %q", stdout)
	}
}

func TestAPoolMayHaveLineEndsAndSurplusSpaces(t *testing.T) {
	t.Parallel()
	s := serve(t)
	for _, list := range []string{"b\na\n", "b\r\na\r", " b  a "} {
		for _, step := range []struct {
			args []string
			want string
		}{
			{[]string{"run", list, "--take=2", "--", "printenv", "TICKET_KEYS"}, "a b\n"},
			{[]string{"acquire", list, "--take=2", "--holder-id=job", "--lease=1h"}, " a b\n"},
			{[]string{"renew", list, "--holder-id=job", "--lease=1h"}, " a b\n"},
			{[]string{"release", list, "--holder-id=job", "--json"}, `{"key":"b a","released":true}` + "\n"},
		} {
			if stdout, stderr := wantCode(t, ticket(t, s, step.args...), 0); !strings.HasSuffix(stdout, step.want) || stderr != "" {
				t.Errorf("%q printed %q and %q, want %q", step.args, stdout, stderr, step.want)
			}
		}
		wantCode(t, ticket(t, s, "acquire", "--lease=30s", list, "--all"), exit.Usage)
	}
}

func TestAMistypedPoolKeepsItsMeaningAndGetsAWarning(t *testing.T) {
	t.Parallel()
	s := serve(t)
	for list, key := range map[string]string{"b/0, b/1": "b/0,", "b/*": "b/*", "b/0\tb/1": "b/0\tb/1", "\ufeffb/0": "\ufeffb/0"} {
		stdout, stderr := wantCode(t, ticket(t, s, "run", list, "--take=1", "--quiet", "--", "printenv", "TICKET_KEYS"), 0)
		if stdout != key+"\n" || !strings.HasPrefix(stderr, fmt.Sprintf("ticket: the pool may be mistyped: %q", key)) || strings.Count(stderr, "\n") != 1 {
			t.Errorf("with the pool %q, it printed %q and %q", list, stdout, stderr)
		}
		if _, stderr := wantCode(t, ticket(t, s, "run", list, "--all", "true"), 0); stderr != "" {
			t.Errorf("%q is no pool, but it printed %q", list, stderr)
		}
	}
}
