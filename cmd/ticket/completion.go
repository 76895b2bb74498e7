package main

import (
	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/help"
	"ticketing/cmd/ticket/internal/output"
)

type completionFlags struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"The shell: bash, zsh or fish."`
}

// Help is printed below the flags.
func (*completionFlags) Help() string {
	return `To install the script, save it where your shell looks for completions:

    ticket completion bash > ~/.local/share/bash-completion/completions/ticket
    ticket completion zsh  > ~/.zsh/completions/_ticket
    ticket completion fish > ~/.config/fish/completions/ticket.fish

For zsh, the directory must be in fpath before compinit runs.

Examples:

    ticket completion bash
    ticket completion zsh
    ticket completion fish`
}

// Run prints the script.
func (f *completionFlags) Run(k *kong.Context, out *output.Streams) error {
	return out.Print("%s", help.Completion(k.Model, f.Shell))
}
