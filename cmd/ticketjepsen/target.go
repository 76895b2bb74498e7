package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ticketing/jepsen"
	"ticketing/jepsen/external"
	"ticketing/jepsen/record"
	"ticketing/jepsen/testbed"
)

// target is the cluster of a run, started or attached.
type target struct {
	cluster    jepsen.Cluster
	own        *testbed.Cluster  // nil if attached
	attached   *external.Cluster // nil if started
	secret     []byte
	secretFile string
	caFile     string
	keyPrefix  string
	maxLease   time.Duration // 0 if the nodes have no limit
	inMemory   bool
}

// open returns the plan of the run, which depends on the size of an attached cluster.
// It must be followed by close, even if it fails.
func (t *target) open(ctx context.Context, s *settings, log io.Writer) (jepsen.Plan, error) {
	draw := func(nodes int) jepsen.Plan { return jepsen.Draw(s.Seed, s.For, s.kinds, nodes, s.Clients, limits) }
	if s.Attach == "" {
		plan := draw(s.Nodes)
		return plan, t.start(s, plan)
	}
	if err := t.attach(ctx, s, log); err != nil {
		return jepsen.Plan{}, err
	}
	return draw(t.cluster.Size()), nil
}

func (t *target) start(s *settings, plan jepsen.Plan) (err error) {
	t.own, err = testbed.New(testbed.Options{
		Program: s.Program, OldProgram: s.OldProgram, Bug: s.Bug, Dir: s.Out, Nodes: s.Nodes, MaxLeaseInMemory: s.maxLease(),
		Netns: s.Netns, Disks: s.disks, TLS: s.PeerTLS, Clocks: slices.Contains(s.kinds, jepsen.KindClock),
		Waits:       !s.Memory,
		VaryIOLoops: os.Getenv(testbed.IOLoopsVariable) == "", Ticket: when(plan.Has(jepsen.KindMembers), s.ticket()),
	})
	if err != nil {
		return err
	}
	t.cluster, t.secret, t.secretFile = t.own, []byte(testbed.Secret), filepath.Join(s.Out, "secret")
	t.maxLease = s.maxLease()
	t.inMemory = s.Memory
	return t.own.StartAll()
}

func (t *target) close() error {
	if t.own == nil {
		return nil
	}
	return t.own.Close()
}

// environment describes the cluster to a fault script or workload program.
func (t *target) environment() []string {
	var addrs, pids, peers []string
	for n := 1; n <= t.cluster.Size(); n++ {
		addrs = append(addrs, t.cluster.Addr(n))
		if t.own != nil {
			pids = append(pids, when(t.own.Running(n), fmt.Sprint(t.own.PID(n)))) // an old one may have been reused
		} else {
			peers = append(peers, t.attached.PeerAddr(n))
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
		"JEPSEN_PEER_ADDRS=" + strings.Join(peers, ","),
		fmt.Sprint("JEPSEN_TLS=", t.attached != nil && t.attached.UsesTLS()), "JEPSEN_CA_FILE=" + t.caFile,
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
