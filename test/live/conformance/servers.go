package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"ticketing/internal/api"
	"ticketing/test/kit/cluster"
)

const (
	clientSecret = "the-secret-of-the-client-under-test"
	rivalSecret  = "the-secret-of-the-driver-itself"

	serverStartTimeout = 3 * time.Minute
)

// topology says which servers a scenario runs against.
type topology string

const (
	standalone topology = "standalone"
	threeNodes topology = "cluster"
)

// servers are a standalone server or a cluster.
type servers struct {
	secretFile string
	http       []string
	addrs      []string
	ready      time.Time        // when they first had a leader, or a little later
	alone      *cluster.Server  // nil for a cluster
	nodes      *cluster.Cluster // nil for a standalone server
}

func newServers(w *world) (s *servers, dir string, err error) {
	if dir, err = os.MkdirTemp(w.dir, "servers"); err != nil {
		return nil, "", err
	}
	s = &servers{secretFile: filepath.Join(dir, "secrets")}
	return s, dir, s.accept(clientSecret)
}

// accept writes the servers' secret file.
func (s *servers) accept(secret string) error {
	return replaceFile(s.secretFile, rivalSecret+"\n"+secret+"\n")
}

func startStandalone(w *world, flags ...string) (*servers, error) {
	defer w.takeTurnToStart()()
	s, _, err := newServers(w)
	if err != nil {
		return nil, err
	}
	command := cluster.Command{Program: w.ticketd, Args: append([]string{"--memory", "--auth-token-file", s.secretFile}, flags...)}
	if s.alone, err = cluster.Launch(command.Standalone()); err != nil {
		return nil, err
	}
	s.addrs, s.http = []string{s.alone.Addr}, []string{s.alone.HTTP}
	s.ready = time.Now()
	return s, nil
}

func startCluster(w *world, electionTimeout time.Duration) (*servers, error) {
	return startNodes(w, cluster.Options{Nodes: 3}, electionTimeout)
}

// startNodes fills in the rest of opt.
func startNodes(w *world, opt cluster.Options, electionTimeout time.Duration) (*servers, error) {
	s, dir, err := newServers(w)
	if err != nil {
		return nil, err
	}
	done := w.takeTurnToStart()
	opt.Program, opt.Dir, opt.AdminSecret = w.ticketd, dir, rivalSecret
	opt.Args = append(opt.Args, "--auth-token-file", s.secretFile, "--election-timeout", electionTimeout.String())
	s.nodes, err = cluster.New(opt)
	if err == nil {
		err = s.nodes.StartAll()
	}
	done()
	if err == nil {
		s.addrs = s.nodes.Addrs()
		for _, node := range s.nodes.Numbers() {
			s.http = append(s.http, s.nodes.HTTP(node))
		}
		err = s.awaitNewestRules()
		s.ready = time.Now()
	}
	if err != nil && s.nodes != nil {
		err = errors.Join(err, s.close())
	}
	return s, err
}

// awaitNewestRules waits until a new cluster offers all features on every node.
func (s *servers) awaitNewestRules() error {
	ctx, cancel := context.WithTimeout(context.Background(), serverStartTimeout)
	defer cancel()
	return cluster.Poll(ctx, func() bool {
		time.Sleep(pollInterval)
		for node := 1; node <= s.nodes.Size(); node++ {
			if status, err := s.nodes.Status(ctx, node); err != nil || !upToDate(status.Rules) || !s.nodes.Ready(ctx, node) {
				return false
			}
		}
		return true
	})
}

func upToDate(rules api.Rules) bool { return rules.Active == rules.Newest }

// leader returns the index in addrs and http of the server that grants locks.
func (s *servers) leader(ctx context.Context) (int, error) {
	if s.nodes == nil {
		return 0, nil
	}
	node, err := s.nodes.Leader(ctx)
	return node - 1, err
}

func (s *servers) close() error {
	if s.nodes == nil {
		return s.alone.Kill()
	}
	return s.nodes.Close()
}

// replaceFile writes a file in one step, so that no reader sees half of it.
func replaceFile(name, text string) error {
	if err := os.WriteFile(name+".new", []byte(text), 0o600); err != nil {
		return err
	}
	return os.Rename(name+".new", name)
}
