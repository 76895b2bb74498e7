package main

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/need"
)

var (
	watchedMetric = regexp.MustCompile(`\b(ticketd|go|process)_[a-z_]+`)
	shownMetric   = regexp.MustCompile(`(?m)^[a-z_]+`)
)

// names is what the expression finds in a text, each once.
func names(e *regexp.Regexp, text string) map[string]bool {
	found := map[string]bool{}
	for _, name := range e.FindAllString(text, -1) {
		found[name] = true
	}
	return found
}

// metricsOfEachKindOfServer returns the pages of a standalone server, a leader and its followers, and a member in memory.
func metricsOfEachKindOfServer(t *testing.T) []string {
	inMemory := newMemoryRack(t, time.Second)
	inMemory.start(0, 1)                           // first, because a founding takes seconds
	secret := filepath.Join(t.TempDir(), "secret") // so that its age is there
	write(t, secret, "right\n")
	byTLS := append(issue(t, authority(), certtest.Options{}).args(), "--listen-tls", "127.0.0.1:0")
	rights := fileMaker(t, t.TempDir())("rights.toml", teams+"max_keys = 1\n[monitoring]\nsecrets = ['right']\nread = ['']\n")
	s := serve(t, append(byTLS, "--data-dir", t.TempDir(), "--auth-token-file", secret, "--rights-file", rights)...)
	if !acceptsSecret(t, s.Addr, "alpha") { // a write, so that its time is there
		t.Fatal("the secret is not known")
	}
	pages := []string{s.wantAs("right", "GET /metrics", 200, "")}

	trio := servingTrio(t)
	for n := 1; n <= trio.Size(); n++ {
		pages = append(pages, trio.metrics(n))
	}
	inMemory.awaitReady(0)
	_, page := inMemory.get(0, "/metrics")
	return append(pages, page)
}

// What the alerts and the dashboard ask for is there, from a standalone server or
// from a member: a query for a name that is not stays silent for ever.
func TestEachMetricThatIsWatchedExists(t *testing.T) {
	shown := map[string]bool{}
	for _, page := range metricsOfEachKindOfServer(t) {
		maps.Copy(shown, names(shownMetric, page))
	}
	for _, file := range []string{"alerts.yaml", "dashboard.json"} {
		text, err := os.ReadFile(filepath.Join("../../deploy/monitoring", file))
		if err != nil {
			t.Fatal(err)
		}
		watched := names(watchedMetric, string(text))
		if len(watched) < 10 {
			t.Errorf("%s: only %d metrics found", file, len(watched))
		}
		for name := range watched {
			if !shown[name] {
				t.Errorf("%s asks for %s, which no server shows", file, name)
			}
		}
	}
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	need.Nightly(t)
	if out, err := exec.Command(need.Program(t, "promtool"), args...).CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestPrometheusHasNoComplaintAboutTheMetrics(t *testing.T) {
	need.Nightly(t)
	program := need.Program(t, "promtool")
	for i, page := range metricsOfEachKindOfServer(t) {
		check := exec.Command(program, "check", "metrics")
		check.Stdin = strings.NewReader(page)
		if out, err := check.CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("page %d: %v:\n%s", i, err, out)
		}
	}
}

func TestAlertsFireInPrometheus(t *testing.T) {
	promtool(t, "test", "rules", "testdata/alerts_test.yaml")
}

func TestTheMetricsSayWhatAServerIs(t *testing.T) {
	t.Parallel()
	standalone := info("", "", version) + " 1\n"
	if _, page := serve(t, "--memory").get("/metrics"); !strings.Contains(page, standalone) {
		t.Errorf("a standalone server lacks %s", standalone)
	}
	member := regexp.MustCompile(info("fleet", "([0-9a-f]{32})", version) + " 1\n")
	agreedID := func(c *trio) (id string) {
		c.wait("all members report the same ID", func() bool {
			found := member.FindAllStringSubmatch(c.metrics(1)+c.metrics(2)+c.metrics(3), -1)
			if len(found) != 3 {
				return false
			}
			id = found[0][1]
			return found[1][1] == id && found[2][1] == id
		})
		return id
	}
	// Neither has changed its members, so neither has an ID in its list.
	if one, other := agreedID(servingTrio(t)), agreedID(servingTrio(t)); one == other {
		t.Errorf("two clusters have the ID %s", one)
	}
}
