package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/benchmarks/clients/go/load"
)

// row is one comparison.
type row struct {
	name, about, goal string
	goroutines        int
	keys              load.Keys
	sides             [2]side // ours and theirs
	holds             bool    // it holds locks instead of making pairs; that is slow, so it runs only when named
}

// side is a client and its servers.
type side struct {
	start   starter
	command func(load.Run) []string // of one run, which prints load.Figures
}

var (
	oursInMemory = side{inMemory("ticketd"), workload("ours", "pairs")}
	oursOnThree  = side{threeNodes("ticketd"), workload("ours", "pairs")}
	redislock    = side{startRedis, workload("rivals", "redislock")}
	etcdMutex    = side{startEtcd, workload("rivals", "etcd")}
)

var rows = []row{
	{name: "redis-64", about: "64 goroutines, against redislock", goal: "at least 5",
		goroutines: 64, keys: load.Unique, sides: [2]side{oursInMemory, redislock}},
	{name: "wire-64", about: "64 goroutines, against ticketbench with 64 in flight", goal: "at least 0.4",
		goroutines: 64, keys: load.Unique, sides: [2]side{oursInMemory, {inMemory("ticketd"), ticketbench}}},
	{name: "redis-1", about: "One goroutine, against redislock", goal: "at least 1",
		goroutines: 1, keys: load.Unique, sides: [2]side{oursInMemory, redislock}},
	{name: "etcd-own", about: "Three nodes, 64 goroutines on their own keys, against etcd", goal: "at least 9",
		goroutines: 64, keys: load.Own, sides: [2]side{oursOnThree, etcdMutex}},
	{name: "etcd-one", about: "Three nodes, 64 goroutines on one key, against etcd", goal: "see release-one",
		goroutines: 64, keys: load.One, sides: [2]side{oursOnThree, etcdMutex}},
	{name: "release-one", about: "The same, against the client and servers of release 1.1.0", goal: "at least 0.95",
		goroutines: 64, keys: load.One, sides: [2]side{oursOnThree, {threeNodes("released/ticketd"), workload("released/ours", "pairs")}}},
	{name: "hold", about: "Processor µs a second to hold locks, against release 1.1.0", goal: "at most 0.5", holds: true,
		keys: load.Own, sides: [2]side{{inMemory("ticketd"), workload("ours", "hold")}, {inMemory("ticketd"), workload("released/ours", "hold")}}},
}

func chooseRows(names []string) (chosen []row, err error) {
	var known []string
	for _, r := range rows {
		known = append(known, r.name)
		if slices.Contains(names, r.name) || len(names) == 0 && !r.holds {
			chosen = append(chosen, r)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown row %q: choose among %s, and put flags first", name, strings.Join(known, ", "))
		}
	}
	return chosen, nil
}

// figure is what the row compares.
func (r row) figure(f load.Figures) float64 {
	if r.holds {
		return 1e6 * f.ProcessorSeconds / f.Seconds
	}
	return f.Pairs / f.Seconds
}

// measure starts new servers, and lets the two sides take turns.
func (r row) measure() (runs [2][]load.Figures, err error) {
	run := load.Run{Goroutines: r.goroutines, Keys: r.keys, Duration: *duration}
	if r.holds {
		run.Goroutines, run.Duration = *locks, *lease
	}
	var commands [2][]string
	for i, s := range r.sides {
		var running servers
		defer func() { err = errors.Join(err, running.stop()) }()
		if err := s.start(&running, filepath.Join(*work, "data", r.name, fmt.Sprint(i))); err != nil {
			return runs, err
		}
		run.Addrs = running.addrs
		commands[i] = s.command(run)
	}
	for round := range *rounds {
		for _, i := range []int{round % 2, 1 - round%2} { // neither always goes first
			got, err := runClient(commands[i], run.Input())
			if err == nil && r.figure(got) == 0 {
				err = fmt.Errorf("%s finished no pair: give a longer -duration, or use an idle machine", commands[i][0])
			}
			if err != nil {
				return runs, err
			}
			runs[i] = append(runs[i], got)
		}
	}
	return runs, nil
}

func runClient(args []string, input string) (got load.Figures, err error) {
	if *clientCPUs != "" {
		args = append([]string{"taskset", "-c", *clientCPUs}, args...)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &got)
	}
	if err != nil {
		return got, fmt.Errorf("%v: %w: %q", cmd, err, out)
	}
	return got, nil
}

func program(name string) string { return filepath.Join(*work, name) }

func workload(programName, name string) func(load.Run) []string {
	return func(r load.Run) []string {
		return []string{program(programName), "-keys", string(r.Keys), name, strings.Join(r.Addrs, ",")}
	}
}

func ticketbench(r load.Run) []string {
	return []string{program("ticketbench"), "--json", "--addr", r.Addrs[0], "--conns", "1", "--pipeline", fmt.Sprint(r.Goroutines),
		"--warm-up", load.WarmUp.String(), "--for", r.Duration.String()}
}
