package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/jepsen"
	"ticketing/jepsen/external"
	"ticketing/jepsen/record"
	"ticketing/jepsen/testbed"
)

// tempPattern names the directories of runs without --out.
const tempPattern = "ticketjepsen-*"

func (s *settings) execute(k *kong.Context) (int, error) {
	if err := s.check(k); err != nil {
		return 0, fmt.Errorf("%w (see ticketjepsen --help)", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	r, err := s.run(ctx, k.Stderr)
	if r == nil {
		complain(k.Stderr, err)
		fmt.Fprintln(k.Stdout, "no verdict")
		return exitNoVerdict, nil
	}
	r.Command, r.Bug, r.Clients, r.Setup = s.commandLine(), s.Bug, s.Clients, s.setup()
	r.Machine = fmt.Sprintf("%s/%s, %d processors", runtime.GOOS, runtime.GOARCH, runtime.NumCPU())
	noteError(k.Stderr, r, err)
	noteError(k.Stderr, r, errors.Join(record.Write(s.Out, r), writeReport(s.Out, r)))
	return printResult(k.Stdout, r, s.Out), nil
}

// run sets up the cluster, puts it under faults, and removes what it set up.
func (s *settings) run(ctx context.Context, log io.Writer) (r *record.Run, err error) {
	claim, err := s.claimOut()
	if err != nil {
		return nil, fmt.Errorf("--out: %w", err)
	}
	var t target
	defer func() {
		if left := t.close(); left != nil {
			err = errors.Join(err, fmt.Errorf("%w; try ticketjepsen clean %s", left, quote(s.Out)))
		} else {
			err = errors.Join(err, claim.Release())
		}
	}()
	plan := jepsen.Draw(s.Seed, s.For, s.kinds, s.Nodes, s.Clients, limits)
	if err := t.open(ctx, s, plan); err != nil {
		return nil, err
	}
	env := func() []string {
		return append(t.environment(), fmt.Sprint("JEPSEN_SEED=", s.Seed), "JEPSEN_OUT="+s.Out)
	}
	o := jepsen.Options{
		Plan: plan, Asked: s.kinds, Impossible: s.impossible(), Seed: s.Seed, Log: log, MaxLease: s.maxLease(),
		Workloads: s.workloads, Clients: s.Clients, Secret: t.secret, KeyPrefix: t.keyPrefix, OnlyVersion2: s.onlyVersion2(),
		Script:  external.Script{Path: s.FaultScript, Log: filepath.Join(s.Out, "fault-script.log"), Env: env}.Call,
		Sources: []jepsen.Source{t.logs},
	}
	if t.own != nil {
		o.DialHTTP = t.own.DialHTTP
	}
	if plan.Has(jepsen.KindMembers) {
		o.Operator, o.Addrs = t.own.Operator(), t.own.NodesByAddr()
	}
	if s.WorkloadProgram != "" {
		o.Sources = append(o.Sources, s.workload(env()))
	}
	if s.Bank != nil {
		b, prepareErr := s.prepareBank(ctx, &t)
		if prepareErr != nil {
			return nil, prepareErr
		}
		defer func() { err = errors.Join(err, b.Close()) }()
		o.Sources = append(o.Sources, b.Start)
	}
	fmt.Fprintf(log, "%s\nwriting to %s\n%v", s.commandLine(), s.Out, o.Plan)
	return jepsen.Run(ctx, t.cluster, o)
}

func (s *settings) claimOut() (_ *testbed.Claim, err error) {
	if s.Out == "" {
		if s.Out, err = os.MkdirTemp("", tempPattern); err != nil {
			return nil, err
		}
	}
	if s.disks {
		return testbed.NewClaim(s.Out, s.Nodes)
	}
	return testbed.NewClaim(s.Out, 0)
}

func (s *settings) workload(env []string) jepsen.Source {
	return func(start time.Time) (func(*record.Run) error, error) {
		w, err := external.StartWorkload(s.WorkloadProgram, s.Out, start, env)
		return w.Finish, err
	}
}
