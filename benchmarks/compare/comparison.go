package main

import (
	"bytes"
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/kit/cluster"
)

// comparison is one run of this program.
type comparison struct {
	bin     string // directory of the programs
	scratch string // directory for the servers' data; it is deleted
	size    size
	logf    func(format string, args ...any)
	// bench makes one run and returns its command line.
	bench     func(s *server, length time.Duration, args []string) (benchmarks.Result, string, error)
	machine   machine
	unpinned  bool      // the user wants no part pinned
	placement placement // of the part that runs
	tls       certificates
}

func newComparison(bin, scratch string, size size, logf func(string, ...any)) *comparison {
	c := &comparison{bin: bin, scratch: scratch, size: size, logf: logf}
	c.bench, c.tls.rsaKeys = c.ticketbench, map[keyKind]*rsa.PrivateKey{}
	return c
}

// run measures parts, and passes the records of each to keep as soon as it is done.
// A part that fails keeps what it has measured, and the others still run.
func (c *comparison) run(parts []part, keep func(results) error) (err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(c.scratch)) }()
	if err := errors.Join(c.emptyScratch(), c.inspectMachine(parts)); err != nil {
		return err
	}
	for _, p := range parts {
		began := time.Now()
		records, failure := c.runPart(p)
		if failure = errors.Join(failure, keep(records), c.emptyScratch()); failure != nil {
			c.logf("%s failed: %v", p.name, failure)
			err = errors.Join(err, fmt.Errorf("%s: %w", p.name, failure))
		}
		c.logf("%s took %.0f s", p.name, time.Since(began).Seconds())
	}
	return err
}

// emptyScratch leaves only a new certificate there.
func (c *comparison) emptyScratch() error {
	if err := errors.Join(os.RemoveAll(c.scratch), os.MkdirAll(c.scratch, 0o755)); err != nil {
		return err
	}
	return c.newCertificate(ecdsaP256)
}

func (c *comparison) runPart(p part) (_ results, err error) {
	for _, s := range p.servers {
		if s.nodes, err = s.create(); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, s.stop()) }()
	}
	defer func() { err = errors.Join(err, c.unpin()) }()
	if err := c.startServers(p.servers); err != nil {
		return nil, err
	}
	return p.measure(p)
}

func (c *comparison) record(p part, s *server, load string) record {
	return record{machine: c.machine, placement: c.placement, Part: p.name, Regime: p.regime, Load: load, Target: s.target, Variant: s.variant, Server: s.command}
}

// trialRecord logs and records named figures.
func (c *comparison) trialRecord(p part, s *server, load string, trial map[string]any) record {
	r := c.record(p, s, load)
	r.Command, r.Trial = "benchmarks/run "+p.name, trial
	c.logf("%s, %s: %s: %s", p.name, load, r.name(), figures(trial))
	return r
}

// config describes a run in this process, for parts that watch the server meanwhile.
func (c *comparison) config(s *server, l load, length time.Duration) benchmarks.Config {
	cfg := benchmarks.Config{Target: s.protocol(), Addrs: s.Addrs(), Conns: l.conns, Pipeline: l.pipeline, Keys: l.keys, For: length}
	if s.tls {
		cfg.TLS = c.tls.client
	}
	return cfg
}

// ticketbench runs that program as a user would.
func (c *comparison) ticketbench(s *server, length time.Duration, args []string) (result benchmarks.Result, command string, err error) {
	// Without a warm-up, a short run would lose the time until the first pairs finish.
	// Etcd takes hundreds of milliseconds for that, and finishes its pairs in waves.
	warmUp := length / 10
	if s.target == "etcd" {
		warmUp, length = length/2, 2*length
	}
	args = append([]string{"--target=" + s.protocol(), "--json", "--for=" + length.String(), "--warm-up=" + warmUp.String()}, args...)
	if threads := len(c.placement.GeneratorCPUs); threads > 1 { // by default it would leave half of them to a server
		args = append(args, fmt.Sprint("--threads=", threads))
	}
	addrs := s.Addrs()
	if s.secretFile != "" {
		addrs = s.nodes.(*cluster.Cluster).AddrsTLS()
		args = append(args, "--auth-token-file="+s.secretFile)
	}
	if s.isThreeRedis() {
		args = append(args, "--redis-wait=1")
	}
	if s.tls || s.caFile != "" {
		args = append(args, "--tls", "--tls-ca="+filepath.Join(c.scratch, filepath.Base(c.tls.ca)))
	}
	err = outputJSON(&result, c.program("ticketbench"), append(args, "--addr="+strings.Join(addrs, ","))...)
	return result, "ticketbench --addr=ADDR " + strings.Join(args, " "), err
}

func output(program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

func outputJSON(into any, program string, args ...string) error {
	out, err := output(program, args...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), into)
}

// generate makes a run in this process, in which every pair must succeed.
func generate(cfg benchmarks.Config) (benchmarks.Result, error) {
	r, err := benchmarks.Run(context.Background(), cfg)
	if err == nil && (r.Errors > 0 || r.Pairs == 0) {
		err = fmt.Errorf("%d pairs finished and %d failed", r.Pairs, r.Errors)
	}
	return r, err
}
