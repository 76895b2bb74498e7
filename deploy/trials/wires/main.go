// Wires takes a lock over wire 2 and a key set over wire 3, which `ticket` does not speak.
// The trials use it to check that a deployment serves both.
//
//	wires ADDRESS[,ADDRESS...] [FINGERPRINT]
//
// The arguments are for wire 3. All else comes from the clients' environment variables.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"ticketing/client"
)

// patience allows for an overloaded machine.
const patience = time.Minute

func main() {
	if len(os.Args) < 2 || len(os.Args) > 3 {
		fmt.Fprintln(os.Stderr, "usage: wires ADDRESS[,ADDRESS...] [FINGERPRINT]")
		os.Exit(2)
	}
	if err := lockOverBoth(strings.Split(os.Args[1], ","), strings.Join(os.Args[2:], "")); err != nil {
		fmt.Fprintln(os.Stderr, "wires:", err)
		os.Exit(1)
	}
}

func lockOverBoth(wire3 []string, fingerprint string) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c, err := client.FromEnvironment(client.WithWire3(wire3, fingerprint))
	if err != nil {
		return err
	}
	defer c.Close()
	lock, err := c.Acquire(ctx, "wire2")
	if err == nil {
		err = lock.Release(ctx)
	}
	if err != nil {
		return fmt.Errorf("wire 2: %w", err)
	}
	set, err := c.AcquireSet(ctx, []string{"wire3/a", "wire3/b"})
	if err == nil {
		err = set.Release(ctx)
	}
	if err != nil {
		return fmt.Errorf("wire 3: %w", err)
	}
	return nil
}
