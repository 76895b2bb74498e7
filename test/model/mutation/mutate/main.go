// Command mutate runs the go command with the bugs of package mutation compiled in.
//
//	go run ./test/model/mutation/mutate build -o bin/mutant/ ./cmd/ticketsim
//	TICKETD_BUG=zombie-command go run ./test/model/mutation/mutate test ./consensus
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"ticketing/test/model/mutation"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 0 {
		return errors.New("usage: mutate build|test|run [arguments of the go command]")
	}
	dir, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	overlay, err := mutation.Overlay(dir)
	if err != nil {
		return err
	}
	flags := []string{args[0], overlay}
	if args[0] == "test" {
		flags = append(flags, "-vet=off") // the code is wrong on purpose
	}
	cmd := exec.Command("go", append(flags, args[1:]...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}
