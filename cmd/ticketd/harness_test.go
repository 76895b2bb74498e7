package main

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"testing"
	"time"

	"ticketing/internal/portmarks"
	"ticketing/proto"
	"ticketing/server"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// The test binary doubles as the server, so the race detector covers that too.
const runAsServer = "RUN_AS_TICKETD"

func TestMain(m *testing.M) {
	if os.Getenv(runAsServer) != "" {
		cfg := server.DefaultConfig()
		if trigger := os.Getenv(stallVariable); trigger != "" {
			cfg.FS = stallingFS(trigger)
		}
		if dir := os.Getenv(marksVariable); dir != "" {
			machineMarks = func() portmarks.Dir { return portmarks.Dir(dir) }
		}
		os.Exit(run(os.Args[1:], os.Stdout, os.Stderr, cfg))
	}
	os.Exit(m.Run())
}

// patience is the timeout for events that should happen at once.
const patience = 90 * time.Second

func command(args ...string) *exec.Cmd { return asServer(exec.Command(os.Args[0], args...)) }

func asServer(cmd *exec.Cmd) *exec.Cmd {
	cmd.Env = append(os.Environ(), runAsServer+"=1")
	return cmd
}

// outcome runs a command to its end.
func outcome(t *testing.T, cmd *exec.Cmd) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() })
	defer kill.Stop()
	err := cmd.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// process is a running ticketd.
type process struct {
	*cluster.Server
	t *testing.T
}

func withEnv(cmd *exec.Cmd, env ...string) *exec.Cmd {
	cmd.Env = append(cmd.Env, env...)
	return cmd
}

// serve starts a server on free ports and waits until it is ready.
func serve(t *testing.T, args ...string) *process {
	t.Helper()
	return serveEnv(t, nil, args...)
}

func serveEnv(t *testing.T, env []string, args ...string) *process {
	t.Helper()
	return serveCommand(t, withEnv(command(serveArgs(args...)...), env...))
}

func serveArgs(args ...string) []string {
	return append([]string{"serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"}, args...)
}

// serveCommand starts cmd and waits until the server has logged its addresses.
func serveCommand(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	return &process{cluster.StartServer(t, cmd), t}
}

func (s *process) kill() {
	if err := s.Kill(); err != nil {
		s.t.Error(err)
	}
}

func (s *process) signal(sig os.Signal) {
	s.t.Helper()
	if err := s.Signal(sig); err != nil {
		s.t.Fatal(err)
	}
}

// exit waits for the server to exit.
func (s *process) exit() int {
	s.t.Helper()
	select {
	case <-s.Ended():
	case <-time.After(patience):
		s.t.Fatalf("does not end:\n%s", &s.Log)
	}
	return s.ExitCode()
}

// stop shuts the server down gracefully.
func (s *process) stop() {
	s.t.Helper()
	if err := s.Stop(); err != nil {
		s.t.Fatal(err)
	}
}

// get sends an HTTP GET.
func (s *process) get(path string) (status int, body string) {
	s.t.Helper()
	return s.answer(http.Get("http://" + s.HTTP + path))
}

// answer reads a whole response.
func (s *process) answer(r *http.Response, err error) (status int, body string) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return r.StatusCode, string(b)
}

func (s *process) connect() *client {
	s.t.Helper()
	c, err := rawclient.Dial(s.Addr, "")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c
}

type (
	client = rawclient.Conn
	reply  = rawclient.Reply
)

func acquire(wait, lease uint16, owner uint64, key string) []byte {
	return proto.AppendAcquire(nil, wait, lease, owner, []byte(key))
}

func release(token uint64, key string) []byte {
	return proto.AppendRelease(nil, token, []byte(key))
}

// must fails the test if a request failed.
var must = require.Result[reply]
