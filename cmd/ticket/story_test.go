package main

import (
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/test/kit/require"
)

func TestHistorySaysWhyAJobDidNotGetItsLock(t *testing.T) {
	t.Parallel()
	s := serve(t)
	wantCode(t, ticket(t, s, "acquire", "jobs/report", "--lease=1h", "--note=backup"), 0)
	if ticket(t, s, "acquire", "jobs/report", "--lease=1h", "--wait=0", "--note=nightly").Run() == nil {
		t.Fatal("it has the lock")
	}
	stdout, stderr := wantCode(t, ticket(t, s, "history", "jobs/report", "--since=8h"), 0)
	require.Lines(t, stdout, "BEGAN", " holds ", " nightly; held by backup since ")
	if !strings.Contains(stderr, "the records are complete only since ") {
		t.Errorf("it does not say how far back it knows: %s", stderr)
	}
	stdout, _ = wantCode(t, ticket(t, s, "history", "--prefix=jobs/"), 0)
	require.Lines(t, stdout, "KEY", "jobs/report")
	stdout, _ = wantCode(t, ticket(t, s, "history", "--prefix=jobs/", "--until=1h"), 0)
	require.Lines(t, stdout, "KEY")
	if stdout, _ = wantCode(t, ticket(t, s, "history", "--json", "--story"), 0); !strings.Contains(stdout, `"nightly"`) {
		t.Errorf("the refusal is not in %s", stdout)
	}
	wantCode(t, ticket(t, s, "history", "--since=1h", "--until=2h"), exit.Usage)
}
