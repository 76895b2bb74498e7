package client_test

import (
	"crypto/tls"
	"fmt"
	"os"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"ticketing/internal/credentials"
	"ticketing/internal/credentials/certtest"
	"ticketing/server"
)

func TestMain(m *testing.M) { os.Exit(testsAndLeaks(m)) }

// testsAndLeaks also fails if the tests leak a goroutine.
func testsAndLeaks(m *testing.M) int {
	atImport := goleak.IgnoreCurrent() // see the comment of package servertest
	code := m.Run()
	err := common.end()
	if err == nil {
		err = goleak.Find(atImport)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return max(code, 1)
	}
	return code
}

// common is a real server in this process, started on first use. It is for what servertest
// does not offer: TLS, and examples, which have no testing.TB.
var common realServer

type realServer struct {
	start  sync.Once
	dir    string
	server *server.Server
	server.Addresses
	err error
	// trust is what a client of its TLS side needs.
	trust *tls.Config
	caPEM []byte
}

// servers are the addresses of a real server, such as 127.0.0.1:5225.
func servers() []string { return []string{common.running().Listen} }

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
	authority := certtest.NewAuthority()
	s.trust = &tls.Config{RootCAs: authority.Pool()}
	s.caPEM = authority.PEM
	cert, key, _, err := authority.Files(s.dir, certtest.Options{})
	if err != nil {
		return err
	}
	const anyPort = "127.0.0.1:0"
	cfg := server.DefaultConfig()
	cfg.Memory = true
	cfg.Addresses = server.Addresses{Listen: anyPort, TLS: anyPort, HTTP: anyPort}
	if cfg.Credentials.TLS, err = credentials.ForClients(credentials.Pair{Cert: cert, Key: key}, ""); err != nil {
		return err
	}
	if s.server, err = server.Start(cfg); err != nil {
		return err
	}
	s.Addresses = s.server.Addresses()
	return nil
}

func (s *realServer) end() error {
	defer os.RemoveAll(s.dir)
	if s.server == nil {
		return nil
	}
	return s.server.Stop()
}
