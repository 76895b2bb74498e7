package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"ticketing/proto/prototest"
)

func TestKeyPrintsTheKeyOfAName(t *testing.T) {
	for _, v := range append(prototest.Names(t), prototest.Name{About: "not UTF-8", Name: "caf\xe9"}) {
		var stdout, stderr bytes.Buffer
		code := run([]string{"key", "--", v.Name}, &stdout, &stderr)
		if v.Key == "" && (code != exitUsage || stdout.Len() > 0 || !strings.Contains(stderr.String(), "the name")) ||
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
		{[]string{"acquire", "-n", "nightly report"}, exitNotAcquired, 1},
		{[]string{"run", "-n", "--quiet", "nightly report", "true"}, exitNotAcquired, 0},
		{[]string{"run", "-n", "--json", "nightly report", "true"}, exitNotAcquired, 0},
		{[]string{"run", "-n", "nightly", "true"}, exitNotAcquired, 0},
	} {
		if _, got := wantCode(t, ticket(t, s, c.args...), c.code); strings.Count(got, notice) != c.notices || strings.Count(got, "separates") != c.notices {
			t.Errorf("%q prints %q", c.args, got)
		}
	}
}
