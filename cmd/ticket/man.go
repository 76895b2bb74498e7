package main

import (
	"fmt"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/help"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/output"
)

type manFlags struct{}

// Help is printed below the flags.
func (*manFlags) Help() string {
	return `Examples:

    ticket man > ticket.1`
}

// Run prints the page.
func (*manFlags) Run(k *kong.Context, out *output.Streams) error {
	manual := help.Manual{
		Section:     1,
		Version:     version,
		Description: "ticketd is a lock server with leases: a client holds a key until it releases it or the lease expires, and gets a token that increases with every grant. ticket is its command-line client.",
		Environment: "Every option but --address, --after, --check, --dry-run, --force, --holder-id, --nonblock, --pool, --take, the --limit of top, the --count of watch and the own options of force-release and history can also be set by an environment variable, such as TICKET_ADDR for --addr; the option wins, and an empty variable counts as unset. Output is coloured only on a terminal, and never if NO_COLOR is set.",
		SeeAlso:     "ticketd(8)",
	}
	for _, e := range exit.Codes {
		manual.Exits = append(manual.Exits, help.Item{Term: fmt.Sprint(e.Code), Text: e.Means + "."})
	}
	return out.Print("%s", manual.Page(k.Model))
}
