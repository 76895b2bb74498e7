package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
)

// poolWait is the default of --wait with --pool.
const poolWait = time.Hour

var errKeyAndPool = errors.New("give either keys or --pool, not both")

func isPoolFlag(f *kong.Flag) bool { return f != nil && f.Name == "pool" }

// dropKeyForPool removes the key from the arguments of a command that is given --pool. An optional key would not
// do, because the parser would fill it with the first word of the command to run.
func dropKeyForPool(parser *kong.Kong, args []string) error {
	traced, err := kong.Trace(parser, args)
	if err != nil || timesGiven(traced, "pool") == 0 {
		return err
	}
	if timesGiven(traced, "pool") > 1 {
		return errors.New("--pool is given more than once: use one ticket command for each pool")
	}
	flag := slices.IndexFunc(traced.Path, func(p *kong.Path) bool { return isPoolFlag(p.Flag) })
	if traced.FlagValue(traced.Path[flag].Flag) == "" { // without its empty default, this would be the working directory
		return errors.New("--pool is empty: is the variable that you gave it set?")
	}
	if slices.ContainsFunc(traced.Path[:flag], func(p *kong.Path) bool { return p.Positional != nil }) {
		return errKeyAndPool
	}
	command := traced.Selected()
	command.Positional = command.Positional[1:]
	for _, argument := range command.Positional {
		argument.Position--
	}
	return nil
}

// checkWithPool is the part of Validate for --pool.
func (f *runFlags) checkWithPool(parsed *kong.Context) error {
	switch {
	case len(f.Command) == 0: // the parser complains about that
	case f.Command[0] != "--" && strings.HasPrefix(f.Command[0], "-"):
		return fmt.Errorf("unknown flag %s", f.Command[0])
	case slices.Index(f.Command, "--") > 0:
		return fmt.Errorf("unexpected %q before --: %w, and quote a --check of several words", f.Command[0], errKeyAndPool)
	case timesGiven(parsed, "check") > 1:
		return errors.New("--check is given more than once: join the commands with &&")
	case f.Check != nil && strings.TrimSpace(*f.Check) == "":
		return errors.New("--check is empty: is the variable that you gave it set?")
	case f.Shared || f.Limit != nil && *f.Limit != 1:
		return errors.New("--pool cannot be combined with --shared or --limit: each device has one holder")
	}
	return f.checkTakeRange()
}

// applyPoolDefaults must be called during parse, while blank variables are unset.
func (f *runFlags) applyPoolDefaults(parsed *kong.Context) {
	if f.Take == nil {
		f.Take = new(1)
	}
	if timesGiven(parsed, "wait") == 0 && os.Getenv("TICKET_WAIT") == "" {
		f.Wait = waitTime(poolWait)
	}
	if f.EndLeftovers == nil {
		f.EndLeftovers = new(true)
	}
}
