// Demo shows why a lock needs a fence. It pauses a job in the middle of a deposit until another
// job has taken over its lock, first without the fence and then with it. It exits with 0 if the
// balance is corrupted the first time, and the late write is refused the second time.
//
//	go run -C test/ecosystem/fencing/demo . "$PWD/bin/ticketd"
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/database"
	"ticketing/test/kit/tempdir"
)

const (
	timeout = 5 * time.Minute

	opening, firstDeposit, secondDeposit = 100, 10, 50
)

func main() {
	tempdir.PreferMemory()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var err error
	switch settings := os.Getenv(jobVariable); {
	case settings != "":
		err = runPausedJob(ctx, settings)
	case len(os.Args) == 2:
		err = run(ctx, os.Args[1])
	default:
		err = errors.New("usage: demo TICKETD")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, ticketd string) (err error) {
	fmt.Println("Starting a throw-away lock server and PostgreSQL.")
	locks, err := cluster.Launch(cluster.Command{Program: ticketd, Args: []string{"--memory"}}.Standalone())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, locks.Kill()) }()
	postgres, err := database.StartPostgreSQL()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, postgres.Stop()) }()
	url, err := postgres.Create(ctx, "bank", "CREATE TABLE account (balance bigint NOT NULL); INSERT INTO account VALUES (0)")
	if err != nil {
		return err
	}
	fmt.Printf("Alice has %d. Job A deposits %d and job B deposits %d, each under the lock %q.\n", opening, firstDeposit, secondDeposit, key)

	fmt.Println("\n1. Without the fence")
	refused, balance, err := overtake(ctx, job{Locks: locks.Addr, Database: url})
	if err != nil {
		return err
	}
	if refused || balance != opening+firstDeposit {
		return fmt.Errorf("the late write should have gone through, but the balance is %d (refused: %t)", balance, refused)
	}
	fmt.Printf("   CORRUPTED: both deposits were committed, so Alice should have %d. She has %d.\n", opening+firstDeposit+secondDeposit, balance)

	fmt.Println("\n2. The same jobs, but every transaction goes through client.Fenced")
	fenced := job{Locks: locks.Addr, Database: url, Fenced: true}
	if refused, balance, err = overtake(ctx, fenced); err != nil {
		return err
	}
	if !refused || balance != opening+secondDeposit {
		return fmt.Errorf("the late write should have been refused, but the balance is %d (refused: %t)", balance, refused)
	}
	if balance, err = tryAgain(ctx, fenced); err != nil {
		return err
	}
	if balance != opening+firstDeposit+secondDeposit {
		return fmt.Errorf("after both deposits the balance is %d", balance)
	}
	fmt.Printf("   CORRECT: Alice has %d.\n", balance)
	fmt.Println("\nNo lock server can stop a late write, but the database can. docs/FENCING.md has the call for each language.")
	return nil
}
