package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"time"

	"ticketing/test/cluster"
)

const (
	nodes     = 3
	calm      = 3 * time.Second // of work before and after the kill
	demoLimit = 2 * time.Minute
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: demo TICKETD")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, demoLimit)
	defer cancel()
	if err := run(ctx, os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

// teller prints the story, each line with the time since it began.
type teller struct{ began time.Time }

func (t teller) tell(format string, args ...any) {
	fmt.Printf("%5.1f s  %s\n", time.Since(t.began).Seconds(), fmt.Sprintf(format, args...))
}

func run(ctx context.Context, program string) (err error) {
	dir, err := os.MkdirTemp("", "ticketing-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	t := teller{time.Now()}
	f, err := cluster.New(cluster.Options{Program: program, Dir: dir, Nodes: nodes})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	t.tell("%d nodes with a store each; clients connect to %v", nodes, f.Addrs())
	if err := f.StartAll(); err != nil {
		return err
	}
	crowd, err := newCrowd(ctx, f.Addrs())
	if err != nil {
		return err
	}
	err = story(ctx, t, f, crowd)
	return errors.Join(err, crowd.end())
}

func story(ctx context.Context, t teller, f *cluster.Cluster, crowd *crowd) error {
	leader, err := f.Leader(ctx)
	if err != nil {
		return err
	}
	t.tell("they have met and formed a cluster; node %d leads", leader)
	crowd.start()
	t.tell("%d workers take turns with %d locks, and each lock guards a counter", workers, len(crowd.registers))
	if err := crowd.work(ctx, calm); err != nil {
		return err
	}
	t.tell("%d turns taken", crowd.turns())

	if leader, err = killLeader(ctx, t, f, crowd, leader); err != nil {
		return err
	}
	if err := crowd.work(ctx, calm); err != nil {
		return err
	}
	if err := rollOver(ctx, t, f, crowd, leader); err != nil {
		return err
	}
	index, err := f.AwaitEqualDigests(ctx, 0) // while they work: nodes compare each 1,024th entry only
	if err != nil {
		return err
	}
	crowd.stop()
	t.tell("all nodes have applied the same entries: the hashes of their tables at entry %d are equal", index)
	t.tell("%d turns in all; never two holders of a lock, no token ever went back, no count was lost", crowd.turns())
	return nil
}

// killLeader kills the leader, waits for work to go on under another, and
// brings it back.
func killLeader(ctx context.Context, t teller, f *cluster.Cluster, crowd *crowd, leader int) (next int, err error) {
	if err := f.Kill(leader); err != nil {
		return 0, err
	}
	killed := time.Now()
	t.tell("node %d is killed (SIGKILL), with all it had in its hands", leader)
	gap, err := crowd.firstTurnAfter(ctx, killed)
	if err != nil {
		return 0, err
	}
	if next, err = f.Leader(ctx); err != nil {
		return 0, err
	}
	t.tell("node %d leads; the first lock was granted %d ms after the kill", next, gap.Milliseconds())
	if err := f.Start(leader); err != nil {
		return 0, err
	}
	t.tell("node %d is back, and catches up", leader)
	return next, nil
}

// rollOver stops the leader in the orderly way and starts it again.
func rollOver(ctx context.Context, t teller, f *cluster.Cluster, crowd *crowd, leader int) error {
	crowd.longestGap()
	if err := f.Stop(leader); err != nil {
		return err
	}
	if _, err := crowd.firstTurnAfter(ctx, time.Now()); err != nil {
		return err
	}
	next, err := f.Leader(ctx)
	if err != nil {
		return err
	}
	t.tell("node %d was told to stop (SIGTERM): it gave leadership to node %d; the longest time without a grant was %d ms",
		leader, next, crowd.longestGap().Milliseconds())
	if err := f.Start(leader); err != nil {
		return err
	}
	t.tell("node %d is back", leader)
	return crowd.work(ctx, calm)
}
