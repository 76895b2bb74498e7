// Ticket is the command-line client of ticketd: it runs a command while holding a
// lock, acquires and releases locks from scripts, and shows who holds what.
// Package client describes what a lock guarantees. Start reading at flags.go, then
// internal/hold/run.go.
package main

import (
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/build"
	"ticketing/cmd/internal/rawargs"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/guard"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
)

var version = build.Version()

func main() {
	guard.Main()
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

func run(args []string, stdout, stderr io.Writer) int {
	var flags cli
	out := output.New(stdout, stderr)
	exited := -1
	parser := kong.Must(&flags,
		kong.Name("ticket"),
		kong.Description("Hold locks on a ticketd server or cluster."),
		kong.DefaultEnvars("TICKET"),
		kong.Vars{"version": version},
		rawargs.Option(),
		kong.Writers(stdout, stderr),
		kong.Exit(func(code int) { exited = code }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
		kong.Help(printHelp),
		kong.Bind(out, &flags.Globals),
		kong.BindToProvider(func() (*remote.AdminClient, error) { return flags.AdminClient(remote.RealNetwork) }),
	)
	command, err := parse(parser, args)
	if exited >= 0 {
		return exited // --help, --version
	}
	out.JSON, flags.Out = flags.JSON, out
	if err != nil {
		out.JSON = out.JSON || slices.Contains(args, "--json") // flags are set only if all can be read
		return exit.Report(out, exit.Error{Code: exit.Usage, Err: fmt.Errorf("%w (see ticket --help)", err)})
	}
	if err := checkForgottenPool(out, command); err != nil {
		return exit.Report(out, exit.Error{Code: exit.Usage, Err: err})
	}
	flags.UseSecretsDir(command)
	return exit.Report(out, command.Run())
}
