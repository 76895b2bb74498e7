package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ticketing/benchmarks"
	"ticketing/test/kit/cluster"
)

const (
	// libraryStretch makes a library's runs longer than ticketbench's, so that each has several
	// garbage collections in it.
	libraryStretch = 2
	// libraryPatience is how much longer than its length a run may take.
	libraryPatience = 2 * time.Minute
)

// library is a program that loads a server through a lock library, in place of ticketbench. It stays
// for all rounds, so that its compiler warms up only once. For each line "CALLERS SECONDS [MODE]" of
// its input it makes a run, and prints the seconds and pairs as JSON. Before that, it may print {"begun": true} at the moment
// from which it counts.
type library struct {
	language string
	command  []string // server.libraryArgs follow it
	warmUps  int      // how many times longer than usual the warm-up is

	process *exec.Cmd // nil unless it runs
	input   io.Writer
	output  *json.Decoder
}

// library looks for a program that begins with "bin/" among those of the comparison.
func (c *comparison) library(language, command string, warmUps int) *library {
	words := strings.Fields(command)
	if dir, name := filepath.Split(words[0]); dir == "bin/" {
		words[0] = c.program(name)
	}
	return &library{language: language, command: words, warmUps: warmUps}
}

// libraryArgs are the addresses, and the files of the CA and of the secret, as far as the server needs them.
func (s *server) libraryArgs() []string {
	switch {
	case s.secretFile != "":
		return []string{strings.Join(s.nodes.(*cluster.Cluster).AddrsTLS(), ","), s.caFile, s.secretFile}
	case s.caFile != "":
		return []string{strings.Join(s.Addrs(), ","), s.caFile}
	}
	return []string{strings.Join(s.Addrs(), ",")}
}

// loadedBy gives s the library that loads it, and returns s.
func (c *comparison) loadedBy(s *server, language, command string, warmUps int) *server {
	s.library = c.library(language, command, warmUps)
	return s
}

// runResult is the outcome of a run. Only a library's has costs.
type runResult struct {
	benchmarks.Result
	costs
}

// run starts the program if need be, and ends it after a failure. It calls begun when the program says that it counts.
func (l *library) run(args []string, work load, length time.Duration, warmUp bool, begun func()) (result runResult, command string, err error) {
	if length *= libraryStretch; warmUp {
		length *= time.Duration(l.warmUps)
	}
	line := strings.TrimSpace(fmt.Sprintln(work.pipeline, length.Seconds(), work.flags))
	command = fmt.Sprintf("echo %s | %s ADDR", line, strings.Join(l.command, " "))
	if l.process == nil {
		if err := l.start(args...); err != nil {
			return result, command, fmt.Errorf("%s: %w", command, err)
		}
	}
	var answer struct {
		runResult
		Begun bool
	}
	err = l.ask(line, length+libraryPatience, &answer)
	if err == nil && answer.Begun {
		begun()
		err = l.read(length+libraryPatience, &answer)
	}
	result = answer.runResult
	if err == nil && result.Seconds <= 0 {
		err = errors.New("it did not say how long it ran")
	}
	if err != nil {
		l.stop()
		return result, command, fmt.Errorf("%s gave no figures: %w", command, err)
	}
	result.PairsPerSec = float64(result.Pairs) / result.Seconds
	return result, command, nil
}

// ask gives the program a line, and reads its answer.
func (l *library) ask(line string, patience time.Duration, answer any) error {
	if _, err := fmt.Fprintln(l.input, line); err != nil {
		return err
	}
	return l.read(patience, answer)
}

// read kills the program unless it prints something in time.
func (l *library) read(patience time.Duration, answer any) error {
	process := l.process.Process
	defer time.AfterFunc(patience, func() { _ = process.Kill() }).Stop()
	return l.output.Decode(answer)
}

func (l *library) start(args ...string) error {
	cmd := exec.Command(l.command[0], slices.Concat(l.command[1:], args)...)
	cmd.Stderr = os.Stderr
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		return err
	}
	l.process, l.input, l.output = cmd, input, json.NewDecoder(output)
	return nil
}

func (l *library) stop() {
	if l.process != nil {
		// It may have ended by itself, and has then printed why.
		_ = l.process.Process.Kill()
		_ = l.process.Wait()
		l.process = nil
	}
}
