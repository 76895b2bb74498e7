package main

import (
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

const unknownVariablesWarning = "ignoring environment variables that match no flag"

// serviceLink matches the NAME=value pairs that Kubernetes and Docker set for a
// service named ticketd or ticketd-something. The value tells their TICKETD_PORT from
// a user's guess at a flag.
var serviceLink = regexp.MustCompile(
	`^TICKETD_(\w+_)?(SERVICE_HOST=|SERVICE_PORT[_=]|PORT=(tcp|udp|sctp)://|PORT_\d+_(TCP|UDP|SCTP)[_=]|NAME=/|ENV_)`)

// meantForUs matches our variables' names and their misspellings. A settings file's byte
// order mark can end up in its first name.
var meantForUs = regexp.MustCompile(`(?i)^\x{feff}?TICKETD[_-]`)

// warnOfSettings logs the settings that do not have the effect that they seem to have. They
// are neither refused nor corrected, because an upgrade must not stop or change a server.
func warnOfSettings(parsed *kong.Context, log *slog.Logger) {
	if names := unknownVariables(parsed.Model.Node, os.Environ()); names != nil {
		log.Warn(unknownVariablesWarning, "names", strings.Join(names, ","))
	}
	for _, flag := range parsed.Flags() {
		setting, written := writtenValue(flag, parsed.Args)
		if (flag.Target.CanInt() || flag.Target.CanUint()) && octalNumber.MatchString(written) {
			log.Warn("a number with a leading zero is read as octal", "setting", setting, "written", written, "value", flag.Target.Interface())
		}
	}
}

// octalNumber matches the numbers that kong reads as octal, except those below 8, which
// are the same in decimal.
var octalNumber = regexp.MustCompile(`^\+?0[0_]*[1-7][0-7_]+$`)

// writtenValue returns where a flag's value came from, and its text, which kong does not keep.
func writtenValue(flag *kong.Flag, args []string) (setting, written string) {
	setting = "--" + flag.Name
	for i, arg := range slices.Backward(args) { // the last one counts
		if value, ok := strings.CutPrefix(arg, setting+"="); ok {
			return setting, value
		}
		if arg == setting && i+1 < len(args) {
			return setting, args[i+1]
		}
	}
	for _, name := range flag.Envs {
		if value, ok := os.LookupEnv(name); ok {
			return name, value
		}
	}
	return setting, ""
}

// unknownVariables returns the names of the TICKETD_ variables that no command reads.
// It leaves out the values, which may be secrets.
func unknownVariables(app *kong.Node, environ []string) (names []string) {
	for _, pair := range environ {
		name, _, _ := strings.Cut(pair, "=")
		if meantForUs.MatchString(name) && !readsVariable(app, name) && !serviceLink.MatchString(pair) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func readsVariable(command *kong.Node, name string) bool {
	return slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return slices.Contains(f.Envs, name) }) ||
		slices.ContainsFunc(command.Children, func(c *kong.Node) bool { return readsVariable(c, name) })
}
