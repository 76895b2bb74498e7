package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"ticketing/client"
	"ticketing/test/kit/cluster"
)

// Job A is this program again, in a process of its own, so that it can really be paused.
const (
	jobVariable = "DEMO_JOB" // its settings, as JSON
	exitRefused = 3
	hasRead     = "has read" // what it writes to standard error before it waits for its input to close
)

// overtake pauses job A between its read and its write, and lets job B deposit meanwhile.
func overtake(ctx context.Context, settings job) (refused bool, balance int64, err error) {
	if _, err := settings.query(ctx, "UPDATE account SET balance = $1 RETURNING balance", opening); err != nil {
		return false, 0, err
	}
	var log cluster.Log
	a, goOn, err := startJobA(settings.named("A", firstDeposit), &log)
	if err != nil {
		return false, 0, err
	}
	defer func() { err = errors.Join(err, a.Kill()) }()
	if err := errors.Join(a.AwaitReady(), a.Signal(syscall.SIGSTOP)); err != nil {
		return false, 0, err
	}
	say("A", "is paused (SIGSTOP), as by a long garbage collection. Its lease of %v runs out.", lease)
	if err := settings.named("B", secondDeposit).deposit(ctx, func() {}); err != nil {
		return false, 0, err
	}
	say("A", "wakes up, and goes on where it was.")
	if err := errors.Join(a.Signal(syscall.SIGCONT), goOn()); err != nil {
		return false, 0, err
	}
	code := a.ExitCode()
	if code != 0 && code != exitRefused {
		return false, 0, fmt.Errorf("job A has failed: %s", log.Tail())
	}
	balance, err = settings.query(ctx, readBalance)
	return code == exitRefused, balance, err
}

func tryAgain(ctx context.Context, settings job) (balance int64, err error) {
	say("A", "knows that its deposit has failed, and starts again.")
	if err := settings.named("A", firstDeposit).deposit(ctx, func() {}); err != nil {
		return 0, err
	}
	return settings.query(ctx, readBalance)
}

func startJobA(j job, log *cluster.Log) (process *cluster.Process, goOn func() error, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, err
	}
	settings, err := json.Marshal(j)
	if err != nil {
		return nil, nil, err
	}
	cmd := exec.Command(self)
	cmd.Env, cmd.Stdout = append(os.Environ(), jobVariable+"="+string(settings)), os.Stdout
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	process, err = cluster.Start(cmd, log, func(line string) bool { return line == hasRead })
	return process, input.Close, err
}

// runPausedJob is the main function of job A's process.
func runPausedJob(ctx context.Context, settings string) error {
	var j job
	if err := json.Unmarshal([]byte(settings), &j); err != nil {
		return err
	}
	err := j.deposit(ctx, func() {
		fmt.Fprintln(os.Stderr, hasRead)
		_, _ = os.Stdin.Read(make([]byte, 1))
	})
	if errors.Is(err, client.ErrFencedOff) {
		os.Exit(exitRefused)
	}
	return err
}

func say(name, format string, args ...any) {
	fmt.Printf("   %s %s\n", name, fmt.Sprintf(format, args...))
}
