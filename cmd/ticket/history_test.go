package main

import (
	"bufio"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/test/kit/require"
)

func TestWatchAndHistoryShowAForcedRelease(t *testing.T) {
	t.Parallel()
	s := serve(t)
	watch := ticket(t, s, "watch", "k", "--count=3")
	pipe, err := watch.StdoutPipe()
	if err != nil || watch.Start() != nil {
		t.Fatal("cannot start ticket watch: ", err)
	}
	defer watch.Wait()
	events := bufio.NewReader(pipe)
	first, _ := events.ReadString('\n')
	token, _ := wantCode(t, ticket(t, s, "acquire", "k", "--lease=1h"), 0)
	wantCode(t, ticket(t, s, "force-release", "k"), 0)
	rest, _ := io.ReadAll(events)
	require.Lines(t, first+string(rest), "held by nobody", "token "+token, "forced after")

	stdout, _ := wantCode(t, ticket(t, s, "history", "k"), 0)
	require.Lines(t, stdout, "ENDED", fmt.Sprintf(" %s ", strings.TrimSpace(token)))
	stdout, _ = wantCode(t, ticket(t, s, "history", "--story"), 0)
	require.Lines(t, stdout, "HOW", "forced")
	stdout, _ = wantCode(t, ticket(t, s, "history", "other", "--json"), 0)
	require.Lines(t, stdout, "[]")
	wantCode(t, ticket(t, s, "history", "a b"), exit.Usage)
	wantCode(t, ticket(t, s, "history", "k", "--limit=0"), exit.Usage)
}

func TestHistoryInAPipeKeepsItsReleasedLinesAndColumns(t *testing.T) {
	t.Parallel()
	s := serve(t)
	token, _ := wantCode(t, ticket(t, s, "acquire", "k", "--lease=1h", "--note=first holder"), 0)
	wantCode(t, ticket(t, s, "acquire", "k", "--lease=1h", "--wait=0"), exit.NotAcquired)
	wantCode(t, ticket(t, s, "force-release", "k"), 0)
	wantCode(t, ticket(t, s, "acquire", "k", "--lease=1h"), 0)
	stdout, stderr := wantCode(t, ticket(t, s, "history", "k"), 0)
	want := `^ENDED +KEY +TOKEN +HELD +WAITERS +WAITED +HOW +HOLDER\n` +
		`\d{4}-\S+T[\d:]{8}(Z|[+-][\d:]{5}) +k +` + strings.TrimSpace(token) + ` +\d+\.\ds +0 +0\.0s +forced +first holder\n$`
	if !regexp.MustCompile(want).MatchString(stdout) {
		t.Errorf("a script reads\n%s", stdout)
	}
	require.Lines(t, stderr, "--story")
}

func TestAnEmptyHistorySaysWhatIsKept(t *testing.T) {
	t.Parallel()
	s := serve(t)
	for _, args := range [][]string{{"history"}, {"history", "--story"}} {
		if _, stderr := wantCode(t, ticket(t, s, args...), 0); !strings.Contains(stderr, "only recent locks") {
			t.Errorf("%q printed %q", args, stderr)
		}
	}
}
