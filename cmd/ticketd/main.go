package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/rawargs"
	"ticketing/internal/logqueue"
	"ticketing/server"
)

const (
	exitFailure = 1
	exitUsage   = 2
	// exitRetired tells a supervisor not to start the server again.
	exitRetired = 3
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr, server.DefaultConfig())) }

// usageError is an invalid flag, found after parsing.
type usageError struct{ error }

func usage(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// run carries out a command and returns its exit code. Tests pass a cfg with a faulty disk.
func run(args []string, stdout, rawStderr io.Writer, cfg server.Config) int {
	stderr := logqueue.NewWriter(rawStderr)
	defer stderr.Flush()
	exited := -1
	parser := newParser(
		kong.Writers(stdout, stderr),
		kong.Exit(func(code int) { exited = code }),
		kong.Bind(&output{stdout, stderr}, &cfg),
	)
	command, err := parser.Parse(args)
	if exited >= 0 {
		return exited // --help, --version
	}
	if err != nil {
		fmt.Fprintf(stderr, "ticketd: %v (see ticketd --help)\n", err)
		return exitUsage
	}
	return exitCode(command.Run(), stderr)
}

// newParser defines the command line, from which the help, the man page and docs/reference/FLAGS.md are made.
func newParser(further ...kong.Option) *kong.Kong {
	options := []kong.Option{
		kong.Name("ticketd"),
		kong.Description("A distributed lock server with leases, fencing tokens and fair queues."),
		kong.DefaultEnvars("TICKETD"),
		kong.Vars{"version": versionLine()},
		headings,
		durationsWithDays,
		rawargs.Option(),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
	}
	return kong.Must(new(cli), append(options, further...)...)
}

func exitCode(err error, stderr io.Writer) int {
	var wrong usageError
	switch {
	case err == nil:
		return 0
	case errors.Is(err, errLogged):
		return exitFailure
	case errors.Is(err, errRetired):
		return exitRetired
	case errors.As(err, &wrong):
		fmt.Fprintf(stderr, "ticketd: %v\n", err)
		return exitUsage
	}
	fmt.Fprintf(stderr, "ticketd: %v\n", err)
	return exitFailure
}

// output is where a command writes.
type output struct {
	stdout io.Writer
	stderr *logqueue.Writer
}
