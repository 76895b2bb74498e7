package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/need"
)

// httpCaller makes lock calls on one node.
type httpCaller struct {
	t           *testing.T
	url, secret string
	client      *http.Client
}

type httpAnswer struct {
	status                                     int // 0: the connection broke
	Token, Error, Message, Note, Address, Name string
	AbandonedTokens                            []string `json:"abandoned_tokens"`
}

func newHTTPCaller(t *testing.T, url, secret string) httpCaller {
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authority().Pool()}}
	t.Cleanup(transport.CloseIdleConnections)
	return httpCaller{t, url, secret, &http.Client{Transport: transport, Timeout: patience}}
}

// post sends a call such as "/acquire key=k".
func (h httpCaller) post(ctx context.Context, call string) (a httpAnswer) {
	path, form, _ := strings.Cut(call, " ")
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, h.url+path, strings.NewReader(form))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Authorization", "Bearer "+h.secret)
	response, err := h.client.Do(req)
	if err == nil {
		defer response.Body.Close()
		a.status, err = response.StatusCode, json.NewDecoder(response.Body).Decode(&a)
	}
	if err != nil {
		return httpAnswer{Message: err.Error()}
	}
	return a
}

// start begins a call, and returns a function that waits for its answer.
func (h httpCaller) start(call string) (want func(status int) httpAnswer) {
	answer := make(chan httpAnswer, 1)
	go func() { answer <- h.post(h.t.Context(), call) }()
	return func(status int) httpAnswer {
		h.t.Helper()
		a := <-answer
		if a.status != status {
			h.t.Fatalf("%s: got %+v, want %d", call, a, status)
		}
		return a
	}
}

func (h httpCaller) want(status int, call string) httpAnswer {
	h.t.Helper()
	return h.start(call)(status)
}

func TestHTTPCallsOverTLS(t *testing.T) {
	secrets := filepath.Join(t.TempDir(), "secrets")
	write(t, secrets, "right\n")
	s := serve(t, append(issue(t, authority(), certtest.Options{}).args(), "--memory", "--auth-token-file", secrets, "--listen-https", "127.0.0.1:0")...)
	h := newHTTPCaller(t, "https://"+regexp.MustCompile(` https=(\S+)`).FindStringSubmatch(s.Log.String())[1], "right")
	newHTTPCaller(t, h.url, "").want(401, "/acquire key=k")
	newHTTPCaller(t, "http://"+s.HTTP, "").want(401, "/acquire key=k")
	for _, path := range []string{"/", "/locks", "/metrics"} {
		if code, _ := s.answer(h.client.Get(h.url + path)); code != http.StatusNotFound {
			t.Errorf("%s over HTTPS: %d", path, code)
		}
	}
	if _, body := s.get("/openapi.json"); !strings.Contains(body, `"/acquire"`) {
		t.Errorf("/openapi.json: %s", body)
	}
	token := h.want(200, "/acquire key=k&lease=1h").Token
	h.want(200, "/renew key=k&lease=1h&token="+token)
	h.want(409, "/renew key=k&token=1")

	ctx, leave := context.WithCancel(t.Context())
	go h.post(ctx, "/acquire key=k&wait=1h")
	s.waitFor("waiters", 1)
	leave()
	s.waitFor("waiters", 0)
	s.until("the call is counted", func() bool { return s.metric(`ticketd_http_calls_total{call="acquire",code="499"}`) == "1" })

	next := h.start("/acquire key=k&wait=1h&lease=1h")
	s.waitFor("waiters", 1)
	h.want(200, "/release key=k&token="+token)
	next(200)
	h.want(409, "/release key=k&token="+token)

	last := h.start("/acquire key=k&wait=1h")
	s.waitFor("waiters", 1)
	s.stop()
	last(503)
}

func TestHTTPCallsRespectRights(t *testing.T) {
	const teamA = "[a]\nsecrets = ['secret-a']\nwrite = ['a/', 'both/']\n"
	const teamB = "[b]\nsecrets = ['secret-b']\nread = ['a/public']\n"
	rights := filepath.Join(t.TempDir(), "rights")
	write(t, rights, teamA+teamB+"write = ['both/']\n")
	s := serve(t, "--memory", "--rights-file", rights)
	a, b := newHTTPCaller(t, "http://"+s.HTTP, "secret-a"), newHTTPCaller(t, "http://"+s.HTTP, "secret-b")
	newHTTPCaller(t, a.url, "").want(401, "/acquire key=a/k")
	for _, key := range []string{"key=a/k", "key=a/public"} {
		whileFree := b.want(403, "/acquire "+key)
		token := "&token=" + a.want(200, "/acquire lease=1h&note=private&"+key).Token
		for _, call := range []string{"/acquire " + key, "/renew " + key + token, "/release " + key + token} {
			if got := b.want(403, call); !reflect.DeepEqual(got, whileFree) || !strings.Contains(got.Message, "no write right") {
				t.Errorf("%s: %+v, but %+v while the key is free", call, got, whileFree)
			}
		}
		a.want(200, "/release "+key+token)
	}
	s.awaitLog("right=write")

	token := a.want(200, "/acquire key=both/a&lease=1h").Token
	b.want(200, "/acquire key=both/b&lease=1h")
	for _, name := range []string{"a", "b"} {
		if got := a.want(409, "/acquire key=both/"+name); got.Name != name {
			t.Errorf("the lock of %s is shown as %+v", name, got)
		}
	}

	revoked := b.start("/acquire key=both/a&wait=1h&lease=1h")
	s.until("b waits", func() bool { return strings.Contains(a.get("/locks/waiters?key=both/a"), "waited_s") })
	write(t, rights, teamA+teamB)
	s.signal(syscall.SIGHUP)
	s.until("the right is revoked", func() bool { return b.post(t.Context(), "/renew key=both/a&token=1").status == 403 })
	a.want(200, "/release key=both/a&token="+token)
	revoked(403)
	a.want(200, "/acquire key=both/a")
}

func (h httpCaller) get(path string) string {
	req, _ := http.NewRequest(http.MethodGet, h.url+path, nil)
	req.Header.Set("Authorization", "Bearer "+h.secret)
	_, body := (&process{t: h.t}).answer(h.client.Do(req))
	return body
}

// The limits of the client ports are as low as can be, and must not matter.
func TestManyWaitingHTTPCalls(t *testing.T) {
	count := need.Size(300, 10_000)
	s := serve(t, "--memory", "--max-conns=1", "--max-inflight=1", fmt.Sprint("--max-http-waiters=", count))
	h := newHTTPCaller(t, "http://"+s.HTTP, "")
	token := h.want(200, "/acquire key=k&lease=1h").Token
	conns := make([]net.Conn, count)
	for i := range conns {
		nc, err := net.Dial("tcp", s.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		fmt.Fprint(nc, "POST /acquire?key=k&wait=1h&lease=1h&shared=true HTTP/1.0\r\nHost: localhost\r\n\r\n")
		conns[i] = nc
	}
	s.waitFor("waiters", count)
	t.Logf("%d waiting calls, %s bytes resident", count, s.metric("process_resident_memory_bytes"))
	h.want(429, "/acquire key=k&wait=1h")
	h.want(200, "/acquire key=other")
	h.want(200, "/renew key=k&lease=1h&token="+token)
	if got := must(t)(s.connect().Ask(acquire(0, 60, 1, "binary"))); got.Op != 'A' {
		t.Errorf("a client of the lock port got %+v", got)
	}
	h.want(200, "/release key=k&token="+token)
	for i, nc := range conns {
		_ = nc.SetDeadline(time.Now().Add(patience))
		if code, body := s.answer(http.ReadResponse(bufio.NewReader(nc), nil)); code != http.StatusOK {
			t.Fatalf("call %d: %d %s", i, code, body)
		}
	}
	s.until("no call waits", func() bool { return s.metric("ticketd_http_waiting_calls") == "0" })
}
