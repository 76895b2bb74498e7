// Ticketbench measures the throughput and latency of ticketd, Redis or etcd as a
// lock server. It is the command line of package benchmarks.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/build"
	"ticketing/cmd/internal/rawargs"
)

const (
	exitFailure = 1
	exitUsage   = 2
)

// variablePrefix differs from that of ticket, so that a shell that is set up for production sends no load there.
const variablePrefix = "TICKETBENCH"

// command is a struct of flags.
type command interface {
	run(stdout, stderr io.Writer) error
}

type subcommand struct {
	name, help string
	flags      command
	// dials says that it connects to servers, and so takes the variables of a load.
	dials bool
}

// subcommands have parsers of their own, because kong would give each all flags of a load.
func subcommands() []subcommand {
	return []subcommand{
		{"sweep", "Run a load at several rates, one after the other.", &sweepCommand{}, true},
		{"report", "Draw histogram logs on one HTML page.", &reportCommand{}, false},
		{"fleet", "Hold a lock with each of many clients, and report what a restart of the servers costs them.", &fleetCommand{}, true},
		{"merge", "Merge the histogram logs of several generators.", &mergeCommand{}, false},
		{"compare", "Say whether two runs differ, from their histogram logs.", &compareCommand{}, false},
		{"disk", "Measure whether a disk is good enough for a store.", &diskCommand{}, false},
	}
}

type usageError struct{ error }

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

func run(args []string, stdout, stderr io.Writer) int {
	cmd, args, options := choose(args)
	exited := -1
	parser := kong.Must(cmd, append(options,
		kong.Vars{"version": build.Version()},
		rawargs.Option(),
		kong.Writers(stdout, stderr),
		kong.Exit(func(code int) { exited = code }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
	)...)
	_, err := parser.Parse(args)
	if exited >= 0 {
		return exited // --help, --version
	}
	if err != nil {
		err = usageError{err}
	} else {
		err = cmd.run(stdout, stderr)
	}
	switch {
	case errors.As(err, new(usageError)):
		fmt.Fprintf(stderr, "ticketbench: %v (see %s --help)\n", err, parser.Model.Name)
		return exitUsage
	case err != nil:
		fmt.Fprintf(stderr, "ticketbench: %v\n", err)
		return exitFailure
	}
	return 0
}

func choose(args []string) (cmd command, rest []string, options []kong.Option) {
	for _, s := range subcommands() {
		if len(args) > 0 && args[0] == s.name {
			options = []kong.Option{kong.Name("ticketbench " + s.name), kong.Description(s.help)}
			if s.dials {
				options = append(options, kong.DefaultEnvars(variablePrefix))
			}
			return s.flags, args[1:], options
		}
	}
	return &loadCommand{}, args, []kong.Option{
		kong.Name("ticketbench"),
		kong.Description("Benchmark a lock server with acquire/release pairs, in a closed loop or at a fixed rate."),
		kong.DefaultEnvars(variablePrefix),
		kong.Help(helpWithCommands),
	}
}

// untilSignal ends the context at the first signal, after which a run releases its keys. A second one kills.
func untilSignal() (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	signal.Ignore(syscall.SIGPIPE) // a closed output must not leave keys held either
	return ctx, stop
}

func helpWithCommands(options kong.HelpOptions, ctx *kong.Context) error {
	err := kong.DefaultHelpPrinter(options, ctx)
	fmt.Fprintln(ctx.Stdout, "\nCommands:")
	for _, s := range subcommands() {
		fmt.Fprintf(ctx.Stdout, "  %-10s %s\n", s.name, s.help)
	}
	return err
}
