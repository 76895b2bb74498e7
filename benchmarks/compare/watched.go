package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ticketing/benchmarks/clients/go/election"
)

// The programs that play an election in Go.
const (
	ourElection  = "bin/watch"
	etcdElection = "bin/etcdwatch"
)

// candidates is how many clients take turns as the leader.
const candidates = 2

// watchedKey is an election on one server: the processes of its candidates and of its watchers.
type watchedKey struct {
	server     *server
	candidates *library
	watchers   []*library
	leaders    int // how many have had a note, which is their number
}

// elect starts the candidates, and returns when one of them leads. The caller calls stop, also after an error.
func (k *watchedKey) elect(program *library) (err error) {
	if k.candidates, err = k.start(program, "candidates", candidates); err == nil {
		_, err = k.handOff()
	}
	return err
}

func (k *watchedKey) start(program *library, role string, count int) (*library, error) {
	process := &library{command: program.command}
	return process, process.start(slices.Concat([]string{role, strconv.Itoa(count)}, k.server.libraryArgs())...)
}

// watch starts a process of the server's library for each count, and returns when all watchers know the leader.
func (k *watchedKey) watch(role string, counts ...int) error {
	for _, count := range counts {
		process, err := k.start(k.server.library, role, count)
		if err != nil {
			return err
		}
		k.watchers = append(k.watchers, process)
	}
	_, err := k.awaitWatchers()
	return err
}

func (k *watchedKey) stopWatchers() {
	for _, process := range k.watchers {
		process.stop()
	}
	k.watchers = nil
}

func (k *watchedKey) stop() {
	k.stopWatchers()
	if k.candidates != nil {
		k.candidates.stop()
	}
}

// handOff returns the time from the leader's call to resign until the last watcher knew its successor.
func (k *watchedKey) handOff() (time.Duration, error) {
	k.leaders++
	began, err := k.passTo(strconv.Itoa(k.leaders))
	if err != nil {
		return 0, err
	}
	last, err := k.awaitWatchers()
	return time.Duration(last-began.Micros) * time.Microsecond, err
}

// passTo does not wait for the watchers. They report no empty note.
func (k *watchedKey) passTo(note string) (began election.Event, err error) {
	if err := k.candidates.ask(note, libraryPatience, &began); err != nil {
		return began, fmt.Errorf("the candidates of %s: %w", k.server.target, err)
	}
	return began, nil
}

// awaitWatchers returns when the last of them learned of the present leader.
func (k *watchedKey) awaitWatchers() (micros int64, err error) {
	for _, process := range k.watchers {
		var seen election.Event
		if err := process.read(fleetStepMax, &seen); err != nil {
			return 0, fmt.Errorf("the watchers of %s: %w", k.server.target, err)
		}
		if seen.Note != strconv.Itoa(k.leaders) {
			return 0, fmt.Errorf("the watchers of %s see the leader %q, but %d leads", k.server.target, seen.Note, k.leaders)
		}
		micros = max(micros, seen.Micros)
	}
	return micros, nil
}

// watchersTime is the processor time of the watchers' processes.
func (k *watchedKey) watchersTime() (total time.Duration, err error) {
	for _, process := range k.watchers {
		used, failure := cpuTimeOfPID("the watchers", process.process.Process.Pid)
		total, err = total+used, errors.Join(err, failure)
	}
	return total, err
}

func milliseconds(d time.Duration) float64 { return 1000 * d.Seconds() }
