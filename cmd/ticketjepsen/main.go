// Ticketjepsen injects faults into a cluster of real ticketd processes under load
// and checks the responses that clients got. It exits with 0 if all checks pass,
// 1 on a violation, and 2 if the run is inconclusive or vacuous.
//
//	ticketjepsen --for 60s --faults kill,pause,partition --out DIR
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/rawargs"
	"ticketing/jepsen"
	"ticketing/jepsen/ground"
	"ticketing/jepsen/record"
	"ticketing/jepsen/report"
	"ticketing/jepsen/work"
)

// exitNoVerdict is for runs that can't be judged, and for wrong flags.
const exitNoVerdict = 2

func main() { os.Exit(run(os.Args, os.Stdout, os.Stderr)) }

func run(args []string, stdout, stderr io.Writer) int {
	var f flags
	exited := -1
	parser := kong.Must(&f,
		kong.Name("ticketjepsen"),
		kong.Description("Run a real cluster under fault injection and check the results."),
		kong.DefaultEnvars("TICKETJEPSEN"),
		kong.Vars{"faults": jepsen.KindNames(), "workloads": strings.Join(work.Names, ", ")},
		rawargs.Option(),
		kong.Writers(stdout, stderr),
		kong.Exit(func(code int) { exited = code }),
	)
	_, err := parser.Parse(args[1:])
	if exited >= 0 {
		return exited
	}
	var s settings
	if err == nil {
		s, err = f.check()
	}
	if err != nil {
		fmt.Fprintf(stderr, "ticketjepsen: %v (see ticketjepsen --help)\n", err)
		return exitNoVerdict
	}
	s.command = strings.Join(append([]string{"ticketjepsen"}, s.again()...), " ")
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	r, err := s.run(ctx, stderr)
	if r != nil {
		err = errors.Join(err, s.keep(r))
	}
	if err != nil {
		fmt.Fprintf(stderr, "ticketjepsen: %v\n", err)
	}
	return tell(r, err, s, stdout)
}

// run makes the cluster, puts it under faults, and removes it again.
func (s *settings) run(ctx context.Context, log io.Writer) (r *record.Run, err error) {
	if err := os.MkdirAll(s.Out, 0o755); err != nil {
		return nil, err
	}
	g, err := ground.New(ground.Options{
		Program: s.Program, Dir: s.Out, Nodes: s.Nodes, Netns: s.Netns, Disks: s.disks, Clocks: s.clocks, Bug: s.Bug,
	})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	if err := g.StartAll(); err != nil {
		return nil, err
	}
	fmt.Fprintf(log, "%s\n%v", s.command, s.plan)
	r, err = jepsen.Run(ctx, g, jepsen.Options{
		Plan: s.plan, Seed: s.Seed, Workloads: s.workloads, Clients: s.Clients, Secret: []byte(ground.Secret), Log: log,
	})
	if r != nil {
		r.Command, r.Bug = s.command, s.Bug
		if of, e := g.Status(ctx, 1); e == nil {
			r.Version = of.Version
		}
	}
	return r, err
}

// keep writes the run and its page.
func (s *settings) keep(r *record.Run) error {
	if err := record.Write(s.Out, r); err != nil {
		return err
	}
	page, err := os.Create(filepath.Join(s.Out, "report.html"))
	if err != nil {
		return err
	}
	return errors.Join(report.HTML(page, r), page.Close())
}

// tell prints what was counted and judged, the outcome last.
func tell(r *record.Run, err error, s settings, stdout io.Writer) int {
	if r == nil {
		fmt.Fprintln(stdout, "no verdict")
		return exitNoVerdict
	}
	for _, c := range r.Counts {
		fmt.Fprintf(stdout, "%8d  %s (minimum %d)\n", c.Value, c.Name, c.Least)
	}
	for _, v := range r.Verdicts {
		fmt.Fprintf(stdout, "%s: %s\n", v.Check, v.Result)
		for _, told := range v.Told {
			fmt.Fprintf(stdout, "    %s\n", told)
		}
	}
	fmt.Fprintf(stdout, "the history and report.html are in %s\n", s.Out)
	outcome, exit := record.Outcome(r.Verdicts)
	if err != nil && exit == 0 {
		fmt.Fprintln(stdout, "inconclusive: part of the run could not be carried out")
		return exitNoVerdict
	}
	if exit != 0 {
		fmt.Fprintf(stdout, "to reproduce: %s\n", s.command)
	}
	fmt.Fprintln(stdout, outcome)
	return exit
}
