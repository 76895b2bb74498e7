package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/help"
	"ticketing/cmd/ticket/internal/hold"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/clientenv"
)

// parse treats blank environment variables as unset, and ignores the CR of a Windows
// line end. The parser reads the real environment, so that is changed, and then
// restored for the command of run.
func parse(parser *kong.Kong, args []string) (*kong.Context, error) {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		switch clean := clientenv.Clean(value); {
		case !strings.HasPrefix(name, "TICKET_"):
			continue
		case clean == "":
			_ = os.Unsetenv(name)
		default:
			_ = os.Setenv(name, clean)
		}
		defer os.Setenv(name, value)
	}
	if err := dropKeyForPool(parser, args); err != nil {
		return nil, err
	}
	return parser.Parse(args)
}

func isPoolFlag(f *kong.Flag) bool { return f != nil && f.Name == "pool" }

// dropKeyForPool removes the key from the arguments of a command that is given --pool. An optional key would not
// do, because the parser would fill it with the first word of the command to run.
func dropKeyForPool(parser *kong.Kong, args []string) error {
	traced, err := kong.Trace(parser, args)
	if err != nil || input.TimesGiven(traced, "pool") == 0 {
		return err
	}
	if input.TimesGiven(traced, "pool") > 1 {
		return errors.New("--pool is given more than once: use one ticket command for each pool")
	}
	flag := slices.IndexFunc(traced.Path, func(p *kong.Path) bool { return isPoolFlag(p.Flag) })
	if traced.FlagValue(traced.Path[flag].Flag) == "" { // without its empty default, this would be the working directory
		return errors.New("--pool is empty: is the variable that you gave it set?")
	}
	if slices.ContainsFunc(traced.Path[:flag], func(p *kong.Path) bool { return p.Positional != nil }) {
		return hold.ErrKeyAndPool
	}
	command := traced.Selected()
	command.Positional = command.Positional[1:]
	for _, argument := range command.Positional {
		argument.Position--
	}
	return nil
}

// printHelp corrects the usage lines of the commands that have --pool. In run, flags after the command would be the
// command's own.
func printHelp(options kong.HelpOptions, k *kong.Context) error {
	if node := k.Selected(); node != nil && slices.ContainsFunc(node.Flags, isPoolFlag) {
		rest := "[flags]"
		if help.RunsCommand(node) {
			rest += " -- <command> ..."
		}
		fmt.Fprintf(k.Stdout, "Usage: %[1]s <key> %[2]s\n       %[1]s --pool=FILE %[2]s\n", node.FullPath(), rest)
		options.NoAppSummary = true
	}
	return kong.DefaultHelpPrinter(options, k)
}

type versionFlags struct{}

// Run prints what --version prints.
func (*versionFlags) Run(out *output.Streams) error {
	return out.Result(map[string]string{"version": version}, "%s\n", version)
}
