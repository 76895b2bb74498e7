package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ticketing/jepsen"
	"ticketing/jepsen/ground"
	"ticketing/jepsen/work"
)

const (
	// election is the servers' own election time-out, and lease one that a pause is
	// to outlast.
	election = 500 * time.Millisecond
	lease    = 3 * time.Second
	// drift is how far off a clock may run, as servers are made for.
	drift = 0.001
)

type flags struct {
	For       time.Duration `default:"60s" placeholder:"DURATION" help:"How long to inject faults (default ${default})."`
	Faults    string        `placeholder:"KIND,..." help:"Faults to inject (default: all that are possible on this machine, except wall-clock): ${faults}."`
	Workloads string        `placeholder:"NAME,..." help:"Client workloads (default: all): ${workloads}."`
	Nodes     int           `default:"3" placeholder:"3|5" help:"Number of servers (default ${default})."`
	Clients   int           `default:"28" placeholder:"N" help:"Number of clients, half for each protocol version (default ${default})."`
	Seed      uint64        `placeholder:"N" help:"Random seed for faults and client operations (default: random)."`
	Proxy     bool          `xor:"links" help:"Route traffic between nodes through in-process proxies."`
	Netns     bool          `xor:"links" help:"Run each node in its own network namespace. Requires Linux and root, and is then the default."`
	Bug       string        `placeholder:"NAME" help:"Enable this planted bug, which the checks should catch; --program must be built with -tags canary."`
	Out       string        `type:"path" placeholder:"DIR" help:"Directory for the history, the report and the nodes' logs (default: a new temporary directory)."`
	Program   string        `type:"path" placeholder:"FILE" help:"Server binary (default: ticketd next to this program)."`
}

// settings are what the flags come to.
type settings struct {
	flags
	plan          jepsen.Plan
	workloads     []string
	disks, clocks bool
	command       string
}

// check holds the flags against each other and against the machine.
func (f flags) check() (s settings, err error) {
	f.Netns = f.Netns || !f.Proxy && ground.Missing("netns") == ""
	kinds, err := f.kinds()
	if err != nil {
		return s, err
	}
	limits := jepsen.Limits{Election: election, Lease: lease, Drift: drift}
	switch shortest := jepsen.Shortest(limits); {
	case f.Nodes != 3 && f.Nodes != 5:
		err = fmt.Errorf("--nodes %d: must be 3 or 5", f.Nodes)
	case f.Clients < 1 || f.Clients > 1000:
		err = fmt.Errorf("--clients %d: must be from 1 to 1000", f.Clients)
	case f.For < shortest:
		err = fmt.Errorf("--for %v: must be at least %v, to fit faults and a fault-free phase", f.For, shortest)
	case f.Netns && ground.Missing("netns") != "":
		err = errors.New("--netns requires " + ground.Missing("netns"))
	}
	if err != nil {
		return s, err
	}
	s.workloads, err = f.works()
	if err == nil {
		err = f.complete()
	}
	s.flags = f
	s.plan = jepsen.Draw(f.Seed, f.For, kinds, f.Nodes, f.Clients, limits)
	s.disks = ground.Missing("disks") == ""
	s.clocks = slices.Contains(kinds, jepsen.KindClock)
	return s, err
}

// kinds are those of --faults, or all that can be made here.
func (f *flags) kinds() (kinds []jepsen.Kind, err error) {
	if f.Faults != "" {
		if kinds, err = jepsen.ParseKinds(f.Faults); err != nil {
			return nil, err
		}
		return kinds, jepsen.Missing(kinds, f.missing)
	}
	var names []string
	for _, k := range jepsen.Kinds {
		if k != jepsen.KindWallClock && jepsen.Missing([]jepsen.Kind{k}, f.missing) == nil {
			kinds = append(kinds, k)
			names = append(names, string(k))
		}
	}
	f.Faults = strings.Join(names, ",")
	return kinds, nil
}

// missing says what is missing for kinds of faults: besides what this process
// lacks, links through proxies if it does without them.
func (f *flags) missing(what string) string {
	switch {
	case what == jepsen.NeedNodes:
	case what == jepsen.NeedOldProgram || what == jepsen.NeedScript:
		return what
	case what != "proxies":
		return ground.Missing(what)
	case f.Netns:
		return "proxies between the nodes (--proxy)"
	}
	return ""
}

func (f *flags) works() ([]string, error) {
	if f.Workloads == "" {
		return work.Names, nil
	}
	names := strings.Split(f.Workloads, ",")
	for _, name := range names {
		if !slices.Contains(work.Names, name) {
			return nil, fmt.Errorf("unknown workload %q; choose from %s", name, strings.Join(work.Names, ", "))
		}
	}
	return names, nil
}

// complete puts in what was not said.
func (f *flags) complete() (err error) {
	if f.Seed == 0 {
		f.Seed = rand.Uint64()>>32 + 1
	}
	if f.Out == "" {
		if f.Out, err = os.MkdirTemp("", "ticketjepsen-"); err != nil {
			return err
		}
	}
	if f.Program == "" {
		own, err := os.Executable()
		if err != nil {
			return err
		}
		f.Program = filepath.Join(filepath.Dir(own), "ticketd")
	}
	if _, err := exec.LookPath(f.Program); err != nil {
		return fmt.Errorf("%w: build it, or give its path with --program", err)
	}
	return nil
}

// again are the flags that lead to the same run.
func (s *settings) again() []string {
	args := []string{"--for", s.For.String(), "--faults", s.Faults, "--nodes", fmt.Sprint(s.Nodes), "--clients", fmt.Sprint(s.Clients),
		"--seed", fmt.Sprint(s.Seed)}
	if s.Workloads != "" {
		args = append(args, "--workloads", s.Workloads)
	}
	if s.Netns {
		args = append(args, "--netns")
	} else {
		args = append(args, "--proxy")
	}
	if s.Bug != "" {
		args = append(args, "--bug", s.Bug)
	}
	return args
}
