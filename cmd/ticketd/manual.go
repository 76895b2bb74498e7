package main

import (
	"fmt"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/help"
)

var manual = help.Manual{
	Section: 8,
	Version: version,
	Description: "ticketd grants locks with leases, standalone or as a cluster of three or five members. " +
		"SIGHUP reloads secrets, rights and certificates. SIGTERM and SIGINT stop the server; locks in its store stay held.",
	Environment: "Options can also be set by environment variables, such as TICKETD_MAX_KEYS for --max-keys; the option wins.",
	Exits: []help.Item{
		{Term: "0", Text: "Success, or a requested stop."},
		{Term: fmt.Sprint(exitFailure), Text: "Failure, such as an address in use or a missing or damaged store."},
		{Term: fmt.Sprint(exitUsage), Text: "An invalid option, an unusable secret, certificate or rights file, or a crash."},
		{Term: fmt.Sprint(exitRetired), Text: "This member is no longer part of its cluster. Do not start it again."},
	},
	Files: []help.Item{
		{Term: "/etc/default/ticketd", Text: "Environment variables of the systemd service."},
		{Term: "/etc/ticketd", Text: "The service's secrets and certificates."},
		{Term: "/var/lib/ticketd", Text: "The service's store."},
	},
	SeeAlso: "ticket(1)",
}

type manFlags struct{}

// Run prints the man page.
func (*manFlags) Run(k *kong.Context, out *output) error {
	for _, command := range k.Model.Children {
		if command.Name == "check" {
			command.Flags = nil // the page has them under serve
		}
	}
	_, err := fmt.Fprint(out.stdout, manual.Page(k.Model))
	return err
}

type completionFlags struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"The shell: bash, zsh or fish."`
}

// Run prints the completion script.
func (f *completionFlags) Run(k *kong.Context, out *output) error {
	_, err := fmt.Fprint(out.stdout, help.Completion(k.Model, f.Shell))
	return err
}
