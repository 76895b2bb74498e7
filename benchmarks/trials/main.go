// Trials measures what a cluster of three does when something happens to it: how
// long nobody is granted a lock after the leader was killed, how late a lease
// ends, what twenty thousand leases that end together do to the others, and what
// a node does to them that was away for a million commands. It prints one line
// of JSON for each trial.
//
//	go run ./benchmarks/trials bin/ticketd [failover|expiry|storm|catchup ...]
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/test/cluster"
)

const trialLimit = 10 * time.Minute

// trials in the order in which they are made. Each gets a cluster of its own,
// under no load.
var trials = []trial{
	{"failover", failover},
	{"expiry", expiry},
	{"storm", storm},
	{"catchup", catchup},
}

type trial struct {
	name string
	run  func(context.Context, *cluster.Cluster, *client.Client) (any, error)
}

func main() {
	var names []string
	for _, t := range trials {
		names = append(names, t.name)
	}
	if len(os.Args) < 2 {
		fmt.Fprintf(os.Stderr, "usage: trials TICKETD [%s ...]\n", strings.Join(names, "|"))
		os.Exit(2)
	}
	if be := map[string]func([]string) error{loadCommand: beLoad, crowdCommand: beCrowd}[os.Args[1]]; be != nil {
		if err := be(os.Args[2:]); err != nil {
			fmt.Fprintf(os.Stderr, "trials: %s: %v\n", os.Args[1], err)
			os.Exit(1)
		}
		return
	}
	if chosen := os.Args[2:]; len(chosen) > 0 {
		names = chosen
	}
	for _, name := range names {
		if err := run(os.Args[1], name); err != nil {
			fmt.Fprintf(os.Stderr, "trials: %s: %v\n", name, err)
			os.Exit(1)
		}
	}
}

func run(program, name string) (err error) {
	i := slices.IndexFunc(trials, func(t trial) bool { return t.name == name })
	if i < 0 {
		return errors.New("there is no such trial")
	}
	ctx, cancel := context.WithTimeout(context.Background(), trialLimit)
	defer cancel()
	dir, err := os.MkdirTemp("", "ticketing-trials-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	f, err := cluster.New(cluster.Options{Program: program, Dir: dir, Nodes: 3})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.StartAll(); err != nil {
		return err
	}
	c, err := client.Dial(ctx, f.Addrs())
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := f.Leader(ctx); err != nil {
		return err
	}
	result, err := trials[i].run(ctx, f, c)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"trial": name, "result": result})
}

// spread is some times in milliseconds.
type spread struct {
	Count int     `json:"count"`
	P50   float64 `json:"p50_ms"`
	P95   float64 `json:"p95_ms"`
	P99   float64 `json:"p99_ms"`
	Max   float64 `json:"max_ms"`
}

func spreadOf(times []time.Duration) spread {
	if len(times) == 0 {
		return spread{}
	}
	sorted := slices.Sorted(slices.Values(times))
	at := func(q float64) float64 {
		return float64(sorted[min(len(sorted)-1, int(q*float64(len(sorted))))]) / float64(time.Millisecond)
	}
	return spread{len(sorted), at(0.5), at(0.95), at(0.99), at(1)}
}
