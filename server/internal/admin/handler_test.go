package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
)

// fakeSource returns canned responses.
type fakeSource struct {
	err   error
	asked Query
	locks []api.Lock

	waiters  []api.Waiter
	askedFor string // key and limit
}

func (f *fakeSource) source() Source {
	return Source{
		Ready:   func(context.Context) error { return f.err },
		Metrics: func(_ context.Context, w io.Writer) { _, _ = io.WriteString(w, "ticketd_x 1\n") },
		Status: func(context.Context) (api.Status, error) {
			return api.Status{Mode: "single", Ready: true, Vitals: new(api.Vitals)}, f.err
		},
		Locks: func(_ context.Context, q Query) ([]api.Lock, error) {
			f.asked = q
			return f.locks, f.err
		},
		Story:   func(context.Context, Query) (api.Story, error) { return api.Story{}, f.err },
		History: func(context.Context, Query) ([]api.EndedLock, error) { return nil, f.err },
		Waiters: func(_ context.Context, q Query) ([]api.Waiter, error) {
			f.askedFor = fmt.Sprint(q.Key, " ", q.Limit)
			return f.waiters, f.err
		},
	}
}

// request returns a request whose Host is an IP address.
func request(method, path string) *http.Request {
	r := httptest.NewRequest(method, path, nil)
	r.Host = "127.0.0.1:5280"
	return r
}

func get(t *testing.T, h http.Handler, path string) (int, string) {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, request("GET", path))
	return w.Code, w.Body.String()
}

// Only /healthz succeeds without the event loop. The other routes give the reason for failing.
func TestServerThatDoesNotAnswer(t *testing.T) {
	for name, tc := range map[string]struct {
		err  error
		want string
	}{
		"stopping":   {errors.New("the server is stopping"), "the server is stopping"},
		"overloaded": {context.DeadlineExceeded, "overloaded"},
	} {
		t.Run(name, func(t *testing.T) {
			h := Handler(Config{Source: (&fakeSource{err: tc.err}).source()})
			if code, _ := get(t, h, "/healthz"); code != 200 {
				t.Errorf("/healthz: %d", code)
			}
			if code, body := get(t, h, "/metrics"); code != 200 || body != "ticketd_x 1\n" {
				t.Errorf("/metrics: %d, %q", code, body)
			}
			for _, path := range []string{"/readyz", "/status", "/locks", "/locks/waiters?key=k"} {
				if code, body := get(t, h, path); code != http.StatusServiceUnavailable || !strings.Contains(body, tc.want) {
					t.Errorf("%s: %d, %q", path, code, body)
				}
			}
		})
	}
}

func TestAnOldListIsGivenOnlyToThoseWhoAcceptIt(t *testing.T) {
	behind := clusterStatus("uuu")
	behind.Members[0].Lag = new(uint64(api.LagMaxEntries + 1))
	source := sourceOf(1)
	source.Waiting = func(context.Context, Query) (api.Waiting, error) { return api.Waiting{}, nil }
	source.ReservedKeys = func(context.Context, Query) ([]api.ReservedKey, error) { return nil, nil }
	source.Usage = func(context.Context, Query) (api.Usage, error) { return api.Usage{}, nil }
	for why, status := range map[string]api.Status{"": clusterStatus("uuu"), "no leader": clusterStatus("ddd"), "this node is catching up with the leader": behind} {
		source.Status = func(context.Context) (api.Status, error) { return status, nil }
		h := Handler(Config{Source: source})
		for _, path := range []string{"/locks", "/locks?key=k", "/locks/waiters?key=k", "/locks/waiting", "/locks/reserved", "/locks/history", "/locks/story", "/usage"} {
			if code, body := get(t, h, path); (code == http.StatusOK) != (why == "") || !strings.Contains(body, why) {
				t.Errorf("%s with %q: %d, %s", path, why, code, body)
			}
			r := request("GET", path)
			r.Header.Set(api.StaleHeader, "1")
			if got := load(h, r); got.StatusCode != http.StatusOK || got.Header.Get(api.StaleHeader) != why {
				t.Errorf("%s with %q, and the header: %d, %v", path, why, got.StatusCode, got.Header)
			}
		}
	}
}

func TestSourcesGetATimeLimit(t *testing.T) {
	var limits []time.Duration
	note := func(ctx context.Context) {
		end, ok := ctx.Deadline()
		if !ok {
			t.Error("no time limit")
		}
		limits = append(limits, time.Until(end))
	}
	h := Handler(Config{Source: Source{
		Ready:   func(ctx context.Context) error { note(ctx); return nil },
		Metrics: func(ctx context.Context, _ io.Writer) { note(ctx) },
		Status: func(ctx context.Context) (api.Status, error) {
			note(ctx)
			return api.Status{Ready: true, Vitals: new(api.Vitals)}, nil
		},
		Locks:   func(ctx context.Context, _ Query) ([]api.Lock, error) { note(ctx); return nil, nil },
		Waiters: func(ctx context.Context, _ Query) ([]api.Waiter, error) { note(ctx); return nil, nil },
	}})
	for _, path := range []string{"/readyz", "/metrics", "/status", "/locks", "/locks/waiters?key=k"} {
		get(t, h, path)
	}
	if len(limits) != 7 {
		t.Fatalf("%d sources were asked", len(limits))
	}
	for _, d := range limits {
		if d <= 0 || d > locksTimeout {
			t.Errorf("time limit %v", d)
		}
	}
}

// 64-bit values are strings, and no list is null.
func TestJSON(t *testing.T) {
	f := &fakeSource{}
	h := Handler(Config{Source: f.source()})
	if _, body := get(t, h, "/locks"); strings.TrimSpace(body) != "[]" {
		t.Errorf("no locks: %q", body)
	}
	if _, body := get(t, h, "/locks/waiters?key=k"); strings.TrimSpace(body) != "[]" {
		t.Errorf("no waiters: %q", body)
	}
	for _, list := range []string{"digests", "members"} {
		if _, body := get(t, h, "/status"); !strings.Contains(body, `"`+list+`": []`) {
			t.Errorf("no %s: %q", list, body)
		}
	}
	f.locks = []api.Lock{{Key: `"<&`, Token: 1<<64 - 1, Owner: 1 << 63, HeldS: 1.5}}
	var got []map[string]any
	_, body := get(t, h, "/locks")
	if err := json.Unmarshal([]byte(body), &got); err != nil {
		t.Fatal(err)
	}
	want := map[string]any{"key": `"<&`, "token": "18446744073709551615", "owner": "9223372036854775808",
		"held_s": 1.5, "remaining_s": 0.0, "waiters": 0.0}
	for name, value := range want {
		if got[0][name] != value {
			t.Errorf("%s is %v, want %v", name, got[0][name], value)
		}
	}
}

func TestQueries(t *testing.T) {
	for query, want := range map[string]Query{
		"":                         {Limit: rowsDefault},
		"prefix=a%2Fb&limit=10000": {Prefix: "a/b", Limit: 10_000},
		"held_for=90":              {Limit: rowsDefault, HeldFor: 90 * time.Second},
		"held_for=1m30s":           {Limit: rowsDefault, HeldFor: 90 * time.Second},
		"after=7:a:b":              {Limit: rowsDefault, AfterToken: 7, AfterKey: "a:b"},
		"held_for=0":               {Limit: rowsDefault},
		"contains=%3Cb&waited=1":   {Limit: rowsDefault, Contains: "<b", Waited: true},
		"key=a&sort=-waiters":      {Limit: rowsDefault, Key: "a", Sort: ContendedFirst},
		"sort=-held":               {Limit: rowsDefault},
		"waited=0":                 {Limit: rowsDefault},
	} {
		f := &fakeSource{}
		code, body := get(t, Handler(Config{Source: f.source()}), "/locks?"+query)
		if code != 200 || f.asked != want {
			t.Errorf("%q: %d, %q, asked %+v", query, code, body, f.asked)
		}
	}
	for _, query := range []string{"limit=0", "limit=10001", "limit=1e3", "limit=-1", "held_for=soon", "held_for=-1s",
		"held_for=-1", "held_for=99999999999", "waited=yes", "after=7", "after=x:k", "key=", "token=0", "search=a&after=1:a", "sort=age", "sort=-", "sort=key&after=7:k"} {
		if code, body := get(t, Handler(Config{Source: (&fakeSource{}).source()}), "/locks?"+query); code != 400 {
			t.Errorf("%q: %d, %q", query, code, body)
		}
	}
}

func TestWaitersQuery(t *testing.T) {
	remaining := 2.5
	f := &fakeSource{waiters: []api.Waiter{{Owner: 1 << 63, RemainingS: &remaining}, {Owner: 7}}}
	h := Handler(Config{Source: f.source()})
	code, body := get(t, h, "/locks/waiters?key=a%26b")
	var got []map[string]any
	if err := json.Unmarshal([]byte(body), &got); err != nil || code != 200 || f.askedFor != "a&b 100" {
		t.Fatalf("%d, %q, asked for %q: %v", code, body, f.askedFor, err)
	}
	if got[0]["owner"] != "9223372036854775808" || got[0]["remaining_s"] != 2.5 || got[1]["remaining_s"] != nil {
		t.Errorf("got %v", got)
	}
	if code, body := get(t, h, "/locks/waiters?key=k&limit=1000"); code != 200 || f.askedFor != "k 1000" {
		t.Errorf("%d, %q, asked for %q", code, body, f.askedFor)
	}
	for _, query := range []string{"", "?key=", "?key=k&limit=0", "?key=k&limit=1001", "?key=k&prefix=a"} {
		if code, body := get(t, h, "/locks/waiters"+query); code != 400 {
			t.Errorf("%q: %d, %q", query, code, body)
		}
	}
}

// Scans load the event loop, so they run one at a time.
func TestListsWaitForEachOther(t *testing.T) {
	began, goOn := make(chan struct{}, 2), make(chan struct{})
	source := (&fakeSource{}).source()
	source.Locks = func(context.Context, Query) ([]api.Lock, error) {
		began <- struct{}{}
		<-goOn
		return nil, nil
	}
	h := Handler(Config{Source: source})
	codes := make(chan int, 2)
	ask := func(ctx context.Context) {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, request("GET", "/locks").WithContext(ctx))
		codes <- w.Code
	}
	go ask(t.Context())
	<-began
	over, cancel := context.WithCancel(t.Context())
	cancel()
	ask(over) // while the other is made
	if code := <-codes; code != http.StatusServiceUnavailable || len(began) > 0 {
		t.Errorf("a second list: %d, begun: %d", code, len(began))
	}
	go ask(t.Context())
	goOn <- struct{}{}
	<-began
	goOn <- struct{}{}
	if a, b := <-codes, <-codes; a != 200 || b != 200 {
		t.Errorf("one after the other: %d, %d", a, b)
	}
}

// Without a token, reads require a known Host, which defeats DNS rebinding.
func TestUnknownHostIsRejected(t *testing.T) {
	open := Handler(Config{Source: (&fakeSource{}).source(), Hosts: []string{"db-1.example.net:5280"}})
	secured := Handler(Config{Source: (&fakeSource{}).source(), Secrets: oneSecret, Refused: func(*http.Request) {}})
	for _, path := range []string{"/status", "/locks", "/metrics", "/locks/waiters?key=k", "/locks/history", "/locks/story"} {
		for host, want := range map[string]int{"evil.example:5280": 403, "db-1.example.net": 200, "localhost:5280": 200, "[::1]": 200} {
			r := request("GET", path)
			r.Host = host
			if code, body := do(open, r); code != want {
				t.Errorf("%s of %s: %d, %q", path, host, code, body)
			}
		}
		r := request("GET", path)
		r.Host = "any.example"
		r.Header.Set("Authorization", "Bearer secret")
		if code, body := do(secured, r); code != 200 {
			t.Errorf("%s with the token: %d, %q", path, code, body)
		}
	}
	r := request("GET", "/healthz")
	r.Host = "any.example"
	if code, _ := do(open, r); code != 200 {
		t.Errorf("/healthz: %d", code)
	}
}

// Read-only routes reject other methods, and unknown paths give 404.
func TestMethodsAndPaths(t *testing.T) {
	h := Handler(Config{Source: (&fakeSource{}).source()})
	for _, path := range []string{"/healthz", "/readyz", "/metrics", "/status", "/locks", "/locks/waiters", "/", "/page/page.css"} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, request("POST", path))
		if w.Code != http.StatusMethodNotAllowed {
			t.Errorf("POST %s: %d", path, w.Code)
		}
	}
	for path, want := range map[string]int{
		"/nothing": 404, "/locks/": 404, "/debug/pprof/": 404, "/page/": 404, "/page/index.html": 404, "/page/none.js": 404,
		"/page/../handler.go": 307, "/locks/release": 405,
	} {
		if code, _ := get(t, h, path); code != want {
			t.Errorf("%s: %d, want %d", path, code, want)
		}
	}
}
