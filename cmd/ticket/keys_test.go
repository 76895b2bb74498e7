package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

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

func TestARefusedJobLearnsThatItsArgumentWasSplit(t *testing.T) {
	t.Parallel()
	s := serve(t)
	take(t, s, "nightly", time.Second, time.Hour)
	const notice = `2 keys, because a space separates keys: "nightly" "report"`
	for _, c := range []struct {
		args          []string
		code, notices int
	}{
		{[]string{"run", "-n", "-E", "0", "nightly report", "true"}, 0, 1},
		{[]string{"acquire", "-n", "nightly report"}, exit.NotAcquired, 1},
		{[]string{"run", "-n", "--quiet", "nightly report", "true"}, exit.NotAcquired, 0},
		{[]string{"run", "-n", "--json", "nightly report", "true"}, exit.NotAcquired, 0},
		{[]string{"run", "-n", "nightly", "true"}, exit.NotAcquired, 0},
	} {
		if _, got := wantCode(t, ticket(t, s, c.args...), c.code); strings.Count(got, notice) != c.notices || strings.Count(got, "separates") != c.notices {
			t.Errorf("%q prints %q", c.args, got)
		}
	}
}

// A job that locks several keys on purpose must stay silent, or cron would mail its owner after every run.
func TestAJobLearnsThatItRunsBesideTheHolderOfItsName(t *testing.T) {
	t.Parallel()
	s := serve(t)
	const name = "monthly report"
	if _, got := wantCode(t, ticket(t, s, "run", name, "true"), 0); got != "" {
		t.Errorf("while nobody holds the name, run prints %q", got)
	}
	key, _ := wantCode(t, ticket(t, s, "key", name), 0)
	take(t, s, strings.TrimSpace(key), time.Second, time.Hour)
	for _, args := range [][]string{
		{"run", name, "true"}, {"run", "-n", "--quiet", name, "true"}, {"run", "--json", name, "true"}, {"acquire", "--lease=1h", name},
	} {
		if _, got := wantCode(t, ticket(t, s, args...), 0); !strings.Contains(got, "does not wait") || !strings.Contains(got, "ticket key") {
			t.Errorf("%q prints %q", args, got)
		}
	}
	for _, word := range strings.Fields(name) {
		wantCode(t, ticket(t, s, "acquire", "-n", word), exit.NotAcquired)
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
	check(exit.Usage, true, "acquire", long)
	for _, command := range []string{"renew", "release"} {
		check(exit.Usage, true, command, long, "1")
		check(exit.No, true, command, "monthly report", "1")
		check(exit.No, false, command, "report", "1")
	}
	for _, noName := range []string{"", "caf\xe9"} {
		check(exit.Usage, false, "acquire", noName)
	}
}
