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

// warnOfSettings logs the variables that have no effect. They are not refused,
// because an upgrade must not stop or change a server.
func warnOfSettings(parsed *kong.Context, log *slog.Logger) {
	if names := unknownVariables(parsed.Model.Node, os.Environ()); names != nil {
		log.Warn(unknownVariablesWarning, "names", strings.Join(names, ","))
	}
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
