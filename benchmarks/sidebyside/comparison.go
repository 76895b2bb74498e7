package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"ticketing/benchmarks"
)

// comparison is one run of this program.
type comparison struct {
	bin     string // directory of the programs
	scratch string // directory for the servers' data; it is deleted
	size    size
	logf    func(format string, args ...any)
	// bench makes one run and returns its command line.
	bench   func(s *server, length time.Duration, args []string) (benchmarks.Result, string, error)
	machine machine
}

func newComparison(bin, scratch string, size size, logf func(string, ...any)) *comparison {
	c := &comparison{bin: bin, scratch: scratch, size: size, logf: logf}
	c.bench = c.ticketbench
	return c
}

// run measures parts, and passes the records of each to keep as soon as it is done.
func (c *comparison) run(parts []part, keep func(results) error) (err error) {
	defer func() { err = errors.Join(err, os.RemoveAll(c.scratch)) }()
	if err := errors.Join(c.emptyScratch(), c.inspectMachine(parts)); err != nil {
		return err
	}
	for _, p := range parts {
		records, err := c.runPart(p)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		if err := errors.Join(keep(records), c.emptyScratch()); err != nil {
			return err
		}
	}
	return nil
}

func (c *comparison) emptyScratch() error {
	return errors.Join(os.RemoveAll(c.scratch), os.MkdirAll(c.scratch, 0o755))
}

func (c *comparison) runPart(p part) (_ results, err error) {
	for _, s := range p.servers {
		if s.nodes, err = s.create(); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, s.Close()) }()
		if err := s.StartAll(); err != nil {
			return nil, err
		}
	}
	return p.measure(p)
}

func (c *comparison) record(p part, s *server, load string) record {
	return record{machine: c.machine, Part: p.name, Regime: p.regime, Load: load, Target: s.target, Server: s.command, Held: s.held}
}

// ticketbench runs that program as a user would.
func (c *comparison) ticketbench(s *server, length time.Duration, args []string) (result benchmarks.Result, command string, err error) {
	if s.target == "disk" {
		result, err = benchmarks.Syncs(c.scratch, commitBytes, length)
		return result, s.command, err
	}
	args = append([]string{"--target=" + s.target, "--json", "--for=" + length.String()}, args...)
	err = outputJSON(&result, c.program("ticketbench"), append(args, "--addr="+strings.Join(s.Addrs(), ","))...)
	return result, "ticketbench --addr=ADDR " + strings.Join(args, " "), err
}

func output(program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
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
