package client_test

import (
	"crypto/tls"
	"fmt"
	"os"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/cluster"
)

func TestMain(m *testing.M) { os.Exit(testsAndLeaks(m)) }

// testsAndLeaks also fails if the tests leak a goroutine.
func testsAndLeaks(m *testing.M) int {
	code := m.Run()
	err := server.end()
	if err == nil {
		err = goleak.Find()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return max(code, 1)
	}
	return code
}

// server is a real ticketd, built and started on first use.
var server realServer

type realServer struct {
	start sync.Once
	dir   string
	*cluster.Server
	err error
	// trust is what a client of its TLS side needs.
	trust *tls.Config
}

// servers are the addresses of a real server, such as 127.0.0.1:5225.
func servers() []string { return []string{server.running().Addr} }

// running returns the server when it is ready.
func (s *realServer) running() *realServer {
	s.start.Do(func() { s.err = s.begin() })
	if s.err != nil {
		panic(s.err) // examples have no other way to fail
	}
	return s
}

func (s *realServer) begin() (err error) {
	if s.dir, err = os.MkdirTemp("", "client-test-"); err != nil {
		return err
	}
	program, err := cluster.Compile("ticketing/cmd/ticketd")
	if err != nil {
		return err
	}
	authority := certtest.NewAuthority()
	cert, key, _, err := authority.Files(s.dir, certtest.Options{})
	if err != nil {
		return err
	}
	s.trust = &tls.Config{RootCAs: authority.Pool()}
	args := []string{"--memory", "--listen-tls=127.0.0.1:0", "--tls-cert=" + cert, "--tls-key=" + key,
		"--listen3=127.0.0.1:0", "--listen3-tls=127.0.0.1:0"}
	s.Server, err = cluster.Launch(cluster.Command{Program: program, Args: args}.Standalone())
	return err
}

func (s *realServer) end() error {
	defer os.RemoveAll(s.dir)
	if s.Server == nil {
		return nil
	}
	return s.Kill()
}
