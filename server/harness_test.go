package server

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"ticketing/internal/api"
	"ticketing/internal/logqueue"
	"ticketing/proto"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// Every test also shows that its servers leave no goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m, goleak.IgnoreCurrent()) }

// patience is the timeout for events that should happen at once.
const patience = 90 * time.Second

// inMemory configures a standalone server on free ports.
func inMemory() Config {
	cfg := DefaultConfig()
	cfg.Addresses, cfg.Memory = Addresses{Listen: "127.0.0.1:0", HTTP: "127.0.0.1:0"}, true
	return cfg
}

func onDisk(t *testing.T) Config {
	cfg := inMemory()
	cfg.Memory, cfg.DataDir = false, t.TempDir()
	return cfg
}

// testServer is a Server with its log and an HTTP client.
type testServer struct {
	*Server
	t    *testing.T
	log  logBuffer
	http http.Client
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
	full atomic.Bool // writes fail
}

func (b *logBuffer) Write(line []byte) (int, error) {
	if b.full.Load() {
		return 0, io.ErrShortWrite
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

// start runs a server until the test ends.
func start(t *testing.T, cfg Config) *testServer {
	t.Helper()
	s := &testServer{t: t, http: http.Client{Transport: new(http.Transport)}}
	cfg.Log = logqueue.NewLogger(logqueue.NewWriter(&s.log), "text", slog.LevelInfo)
	var err error
	if s.Server, err = Start(cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.mustStop)
	return s
}

func (s *testServer) mustStop() {
	if err := s.Stop(); err != nil {
		s.t.Error(err)
	}
}

// logged returns the log so far.
func (s *testServer) logged() string {
	s.cfg.Log.Flush()
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	return s.log.text.String()
}

func (s *testServer) get(path string) (code int, body string) {
	s.t.Helper()
	return s.call(http.MethodGet, path)
}

func (s *testServer) post(path string) (code int, body string) {
	s.t.Helper()
	return s.call(http.MethodPost, path)
}

func (s *testServer) call(method, path string) (code int, body string) {
	s.t.Helper()
	request, err := http.NewRequest(method, "http://"+s.Addresses().HTTP+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	if method == http.MethodPost {
		request.Header.Set(api.ChangeHeader, "1")
	}
	response, err := s.http.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return response.StatusCode, string(b)
}

func getJSON[T any](s *testServer, path string) (v T) {
	s.t.Helper()
	if code, body := s.get(path); code != http.StatusOK || json.Unmarshal([]byte(body), &v) != nil {
		s.t.Fatalf("%s: %d, %s", path, code, body)
	}
	return v
}

func (s *testServer) status() api.Status {
	s.t.Helper()
	return getJSON[api.Status](s, "/status")
}

func (s *testServer) awaitWaiters(want int) {
	s.t.Helper()
	for end := time.Now().Add(patience); s.status().Waiters != want; time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("want %d waiters: %+v", want, s.status())
		}
	}
}

func (s *testServer) connect() *rawclient.Conn {
	s.t.Helper()
	c, err := rawclient.Dial(s.Addresses().Listen, "")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c
}

func acquire(wait, lease uint16, owner uint64, key string) []byte {
	return proto.AppendAcquire(nil, wait, lease, owner, []byte(key))
}

func releaseFrame(token uint64, key string) []byte {
	return proto.AppendRelease(nil, token, []byte(key))
}

// must fails the test if a request failed.
var must = require.Result[rawclient.Reply]
