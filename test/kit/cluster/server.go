package cluster

import (
	"os/exec"
	"regexp"
	"testing"

	"ticketing/test/kit/need"
)

// Server is a running ticketd, with the addresses that it logged when it was ready.
type Server struct {
	*Process
	Addr, TLS, Wire3, Wire3TLS, HTTP string
	Log                              Log
}

var readyLine = regexp.MustCompile(`msg=ready listen=(\S+) tls=(\S+) listen3=(\S+) listen3_tls=(\S+) http=(\S+) `)

// Standalone is the command line of a standalone server on free ports of loopback.
// Args may override the addresses.
func (c Command) Standalone() *exec.Cmd {
	return c.with(append([]string{"serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"}, c.Args...)...)
}

// Serve builds ticketd and starts it as a standalone server; see StartServer.
func Serve(t testing.TB, args ...string) *Server {
	t.Helper()
	return StartServer(t, Command{Program: Build(t, "ticketing/cmd/ticketd"), Args: args}.Standalone())
}

// StartServer starts cmd, which runs ticketd serve, and waits until it is ready. The
// server is killed when the test ends.
func StartServer(t testing.TB, cmd *exec.Cmd) *Server {
	t.Helper()
	need.Slow(t)
	s, err := Launch(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Kill(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Launch is StartServer outside a test: the caller stops the server.
func Launch(cmd *exec.Cmd) (*Server, error) { return LaunchOn(localhost, cmd, "") }

// LaunchOn is Launch on a given host. See Log.File for logFile.
func LaunchOn(host Host, cmd *exec.Cmd, logFile string) (s *Server, err error) {
	s = &Server{Log: Log{File: logFile}}
	if s.Process, err = StartOn(host, cmd, &s.Log, s.parseReady); err != nil {
		return nil, err
	}
	return s, s.AwaitReady()
}

func (s *Server) parseReady(line string) bool {
	m := readyLine.FindStringSubmatch(line)
	if m != nil {
		s.Addr, s.TLS, s.Wire3, s.Wire3TLS, s.HTTP = m[1], m[2], m[3], m[4], m[5]
	}
	return m != nil
}
