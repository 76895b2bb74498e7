//go:build compat

package compat

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

const (
	formHeader = "Content-Type: application/x-www-form-urlencoded"
	jsonHeader = "Content-Type: application/json"
)

// serveRules3 returns once the server has applied its first entry, and so takes lock calls.
func (v version) serveRules3(t *testing.T, args ...string) *cluster.Server {
	s := v.serveInMemory(t, args...)
	require.Eventually(t, "rules 3", func() bool { return statusOf(t, s).Rules.Active >= rules3 })
	return s
}

// addCall adds the response to a lock call, and the values in it that programs act on.
func (f *facts) addCall(subject string, r response) {
	f.addResponse(subject, r)
	var fields map[string]any
	_ = json.Unmarshal(r.body, &fields) // addResponse has noted a body that is not JSON
	for _, name := range []string{"error", "key", "token", "place", "holders", "note"} {
		if value, ok := fields[name]; ok {
			f.add(subject+": "+name, value)
		}
	}
}

// observeLockCalls notes /acquire, /renew and /release, and their metrics.
func observeLockCalls(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t, "--max-keys", "7")
	first := fmt.Sprint("key=a&token=", nthToken(1))
	for i, c := range []struct{ route, body, header string }{
		{"POST /acquire?key=a&lease=1h&note=first", "", ""},
		{"POST /acquire?key=a", "", ""},
		{"POST /acquire?key=a&wait=1ms", "", ""},
		{"POST /acquire", "key=s&limit=2&lease=3600", formHeader},
		{"POST /acquire", `{"key":"s","limit":2,"lease":3600.5,"wait":"60s"}`, jsonHeader},
		{"POST /acquire", `{"key":"r","shared":true,"lease":"1h"}`, jsonHeader},
		{"POST /acquire?key=r&shared=true&lease=1h", "", ""},
		{"POST /acquire?key=6&lease=1h", "", ""},
		{"POST /acquire?key=7&lease=1h", "", ""},
		{"POST /acquire?key=8", "", ""},
		{"POST /renew", first + "&lease=2h", formHeader},
		{"POST /renew", fmt.Sprintf(`{"key":"a","token":"%d"}`, nthToken(1)), jsonHeader},
		{"POST /renew?key=a&token=1", "", ""},
		{"POST /release?" + first, "", ""},
		{"POST /release?" + first, "", ""},
		{"POST /release?key=a", "", ""},
		{"POST /acquire", "", ""},
		{"POST /acquire?key=a&lease=49ms", "", ""},
		{"POST /acquire?key=a&shared=true&limit=2", "", ""},
		{"POST /acquire?key=a&no_such_parameter=1", "", ""},
		{"POST /acquire", "key=a", "Content-Type: text/plain"},
		{"POST /acquire?key=a", "", "Origin: http://other.invalid"},
		{"GET /acquire?key=a", "", ""},
	} {
		subject := strings.Join(strings.Fields(fmt.Sprint(i+1, ". ", c.route, " ", c.body, " ", c.header)), " ")
		if c.header == "" {
			f.addCall(subject, request(t, s.HTTP, c.route))
		} else {
			f.addCall(subject, requestWithBody(t, s.HTTP, c.route, c.body, c.header))
		}
	}
	openAPI := request(t, s.HTTP, "GET /openapi.json")
	f.add("GET /openapi.json", fmt.Sprint(openAPI.code, " ", openAPI.mediaType))
	f.addMetrics("after lock calls", linesWith(get(t, s.HTTP, "/metrics"), "ticketd_http_"))
}

// observeInspection notes the routes that show holders, waiters and history.
func observeInspection(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	const hour = 3600_000
	c := connect2(t, s.Addr, "")
	for number := range uint64(3) {
		c.send(request2{wait: hour, lease: hour, number: number + 1, limit: 2, keys: []string{"s"}, note: "note"}.frame())
	}
	c.exchange(acquire2(0, 3600, 1, "forced"), 3)
	nextEvent := watch(t, s, "forced", f)
	nextEvent()
	f.addResponse("POST /locks/release?key=forced", request(t, s.HTTP, "POST /locks/release?key=forced", adminHeader))
	nextEvent()
	c.exchange(acquire2(0, 3600, 1, "forced"), 1)
	nextEvent()
	require.Eventually(t, "a sample of the rates", func() bool { return strings.Contains(string(get(t, s.HTTP, "/status/rates")), "grants_per_s") })
	for _, route := range []string{
		"GET /status/rates", "GET /rights", "GET /locks?key=s", "GET /locks?sort=key", "GET /locks?sort=holder", "GET /locks?sort=held",
		"GET /locks?sort=remaining", "GET /locks?sort=-waiters", "GET /locks?sort=no-such-order", fmt.Sprintf("GET /locks?after=%d:s", nthToken(1)),
		"GET /locks/waiters?key=s", "GET /locks/history", "GET /locks/history?key=forced&prefix=f&contains=o&limit=1", "GET /locks/watch",
		"POST /locks/release?key=s", fmt.Sprint("POST /locks/release?key=s&token=", nthToken(2)), "POST /upgrade",
	} {
		f.addResponse(route, request(t, s.HTTP, route, adminHeader))
	}
}

// watch begins to watch a key. It returns a function that adds the next event to f.
func watch(t *testing.T, s *cluster.Server, key string, f *facts) (next func()) {
	req, err := http.NewRequestWithContext(patiently(t), http.MethodGet, "http://"+s.HTTP+"/locks/watch?key="+key, nil)
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	t.Cleanup(func() { _ = resp.Body.Close() })
	f.add("GET /locks/watch?key="+key, fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("Content-Type")))
	events := json.NewDecoder(bufio.NewReader(resp.Body))
	return func() {
		var line json.RawMessage
		var e struct{ Event, Reason string }
		require.NoError(t, events.Decode(&line))
		require.NoError(t, json.Unmarshal(line, &e))
		f.addJSON(strings.TrimSpace("event "+e.Event+" "+e.Reason), line)
	}
}

// observeRights notes what the secrets of a rights file may do.
func observeRights(t *testing.T, v version, f *facts) {
	const team = "the-secret-of-a-team-with-rights"
	rights := filepath.Join(t.TempDir(), "rights.toml")
	require.NoError(t, os.WriteFile(rights, []byte("[team]\nsecrets = [\""+team+"\"]\nwrite = [\"own/\"]\nread = [\"seen/\"]\n"), 0o600))
	s := v.serveInMemory(t, "--rights-file", rights, "--auth-token-file", secretFile(t))
	all := connect2(t, s.Addr, secret)
	all.exchange(acquire2(0, 3600, 1, "seen/a")+acquire2(0, 3600, 2, "hidden/a"), 2)
	f.addTranscript(connect2(t, s.Addr, team), []step{
		{"acquire with the right", acquire2(0, 3600, 1, "own/a"), 1},
		{"acquire without the right", acquire2(0, 3600, 2, "seen/b"), 1},
		{"release without the right", release2(nthToken(1), "seen/a"), 1},
	})
	const teamHeader = "Authorization: Bearer " + team
	var locks []struct{ Key, Name string }
	require.NoError(t, json.Unmarshal(get(t, s.HTTP, "/locks", teamHeader), &locks))
	f.add("the keys and names that the team sees", locks)
	for _, route := range []string{
		"GET /rights", "GET /metrics", "GET /locks/waiters?key=seen/a", "GET /locks/waiters?key=hidden/a",
		"POST /acquire?key=own/b", "POST /acquire?key=seen/b",
		"POST /locks/release?key=seen/a", "POST /locks/release?key=own/a", "POST /upgrade",
	} {
		f.add(route+", without a secret", request(t, s.HTTP, route, adminHeader).code)
		f.addCall(route, request(t, s.HTTP, route, adminHeader, teamHeader))
	}
	f.addMetrics("with a rights file", linesWith(get(t, s.HTTP, "/metrics", teamHeader), "team", "rights", "denied"))
}
