package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ticketing/internal/credentials"
	"ticketing/jepsen"
	"ticketing/jepsen/external"
	"ticketing/jepsen/record"
	"ticketing/jepsen/testbed"
)

// target is the cluster of a run, started or attached.
type target struct {
	cluster    jepsen.Cluster
	own        *testbed.Cluster // nil if attached
	secret     []byte
	secretFile string
	keyPrefix  string
}

// open must be followed by close, even if it fails.
func (t *target) open(ctx context.Context, s *settings, plan jepsen.Plan) (err error) {
	if s.Attach != "" {
		return t.attach(ctx, s)
	}
	t.own, err = testbed.New(testbed.Options{
		Program: s.Program, OldProgram: s.OldProgram, Bug: s.Bug, Dir: s.Out, Nodes: s.Nodes, MaxLeaseInMemory: s.maxLease(),
		Netns: s.Netns, Disks: s.disks, TLS: s.PeerTLS, Clocks: slices.Contains(s.kinds, jepsen.KindClock),
		VaryIOLoops: os.Getenv(testbed.IOLoopsVariable) == "", Ticket: when(plan.Has(jepsen.KindMembers), s.ticket()),
	})
	if err != nil {
		return err
	}
	t.cluster, t.secret, t.secretFile = t.own, []byte(testbed.Secret), filepath.Join(s.Out, "secret")
	return t.own.StartAll()
}

func (t *target) attach(ctx context.Context, s *settings) error {
	// Not from the seed: locks of an earlier run may still be held.
	t.keyPrefix, t.secretFile = "jepsen-"+rand.Text()[:8]+"-", s.AuthTokenFile
	token, err := readSecret("--admin-token-file", s.AdminTokenFile)
	if err != nil {
		return err
	}
	if t.secret, err = readSecret("--auth-token-file", s.AuthTokenFile); err != nil {
		return err
	}
	t.cluster, err = external.Attach(ctx, s.members, t.secret, token)
	return err
}

func readSecret(flag, path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	secrets, err := credentials.Secrets(flag, path)
	if err != nil {
		return nil, err
	}
	return secrets.Get()[0], nil
}

func (t *target) close() error {
	if t.own == nil {
		return nil
	}
	return t.own.Close()
}

// environment describes the cluster to a fault script or workload program.
func (t *target) environment() []string {
	var addrs, pids []string
	for n := 1; n <= t.cluster.Size(); n++ {
		addrs = append(addrs, t.cluster.Addr(n))
		if t.own != nil {
			pids = append(pids, when(t.own.Running(n), fmt.Sprint(t.own.PID(n)))) // an old one may have been reused
		}
	}
	all := addrs
	if t.own != nil {
		all = t.own.AllAddrs()
	}
	return []string{
		"JEPSEN_ALL_ADDRS=" + strings.Join(all, ","),
		"JEPSEN_ADDRS=" + strings.Join(addrs, ","), "JEPSEN_PIDS=" + strings.Join(pids, ","),
		"JEPSEN_SECRET_FILE=" + t.secretFile, "JEPSEN_KEY_PREFIX=" + t.keyPrefix + "own-",
	}
}

// logs is a jepsen.Source.
func (t *target) logs(start time.Time) (func(*record.Run) error, error) {
	return func(r *record.Run) error {
		if t.own != nil {
			r.Logs = t.own.LogsSince(start)
		}
		return nil
	}, nil
}
