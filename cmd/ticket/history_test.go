package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// wantLines requires one line for each of parts, which contains it.
func wantLines(t *testing.T, text string, parts ...string) {
	t.Helper()
	if !slices.EqualFunc(slices.Collect(strings.Lines(text)), parts, strings.Contains) {
		t.Errorf("want lines with %q, got\n%s", parts, text)
	}
}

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
	wantLines(t, first+string(rest), "held by nobody", "token "+token, "forced after")

	stdout, _ := wantCode(t, ticket(t, s, "history", "k"), 0)
	wantLines(t, stdout, "ENDED", fmt.Sprintf(" %s ", strings.TrimSpace(token)))
	stdout, _ = wantCode(t, ticket(t, s, "history", "--story"), 0)
	wantLines(t, stdout, "HOW", "forced")
	stdout, _ = wantCode(t, ticket(t, s, "history", "other", "--json"), 0)
	wantLines(t, stdout, "[]")
	wantCode(t, ticket(t, s, "history", "a b"), exitUsage)
	wantCode(t, ticket(t, s, "history", "k", "--limit=0"), exitUsage)
}

func TestHistoryInAPipeKeepsItsReleasedLinesAndColumns(t *testing.T) {
	t.Parallel()
	s := serve(t)
	token, _ := wantCode(t, ticket(t, s, "acquire", "k", "--lease=1h", "--note=first holder"), 0)
	wantCode(t, ticket(t, s, "acquire", "k", "--lease=1h", "--wait=0"), exitNotAcquired)
	wantCode(t, ticket(t, s, "force-release", "k"), 0)
	wantCode(t, ticket(t, s, "acquire", "k", "--lease=1h"), 0)
	stdout, stderr := wantCode(t, ticket(t, s, "history", "k"), 0)
	want := `^ENDED +KEY +TOKEN +HELD +WAITERS +WAITED +HOW +HOLDER\n` +
		`\d{4}-\S+T[\d:]{8}(Z|[+-][\d:]{5}) +k +` + strings.TrimSpace(token) + ` +\d+\.\ds +0 +0\.0s +forced +first holder\n$`
	if !regexp.MustCompile(want).MatchString(stdout) {
		t.Errorf("a script reads\n%s", stdout)
	}
	wantLines(t, stderr, "--story")
}

func TestStatusShowsKeptPositions(t *testing.T) {
	s := clusterView{serverStatus: new(serverStatus)}
	err := json.Unmarshal([]byte(`{"places": {"detached": 1, "kept_total": 9, "resumed_total": 6, "given_up_total": 2}}`), &s)
	if got := s.details().render(false); err != nil || !strings.Contains(got, "1 detached now; 9 kept, 6 resumed, 2 given up") {
		t.Errorf("%s, %v", got, err)
	}
}

func TestStatusShowsAFallbackAddress(t *testing.T) {
	s := clusterView{serverStatus: new(serverStatus)}
	err := json.Unmarshal([]byte(`{"members": [{"node": 1}, {"node": 2, "fallback": "192.0.2.7:5226"}]}`), &s)
	got := s.details().render(false)
	if err != nil || strings.Count(got, "fallback") != 1 || !strings.Contains(got, "node 2 is dialled at 192.0.2.7:5226") {
		t.Errorf("%s, %v", got, err)
	}
}

func TestAnEmptyHistoryNamesTheUpgradeIfThatIsWhy(t *testing.T) {
	for rules, want := range map[int]string{2: "ticket upgrade", 3: "only recent locks"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/status" {
				fmt.Fprintf(w, `{"role":"single","rules":{"active":%d}}`, rules)
			} else if r.URL.Path == "/locks/history" {
				fmt.Fprint(w, "[]")
			} else {
				http.NotFound(w, r) // as release 1.1.0
			}
		}))
		t.Cleanup(server.Close)
		if _, stderr := wantCode(t, ticket(t, nil, "history", "--http", server.URL), 0); !strings.Contains(stderr, want) {
			t.Errorf("rules %d: want %q in %q", rules, want, stderr)
		}
	}
}
