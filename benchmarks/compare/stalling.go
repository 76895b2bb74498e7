package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"ticketing/internal/sleep"
	"ticketing/test/cluster"
)

// occasionalStalls take a fifth of the time, so they show in the p99 of a server that waits for a stalled follower.
var occasionalStalls = stalls{length: 20 * time.Millisecond, rest: 80 * time.Millisecond}

// stallFollowers pauses the followers of s in turn. When stop has returned, all of them run again.
func (s *server) stallFollowers() (stop func() error, err error) {
	pids, err := s.followerPIDs()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- stallInTurn(ctx, pids) }()
	return func() error {
		cancel()
		return <-ended
	}, nil
}

func stallInTurn(ctx context.Context, pids []int) error {
	for n := 0; sleep.For(ctx, occasionalStalls.rest); n++ {
		pid := pids[n%len(pids)]
		if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
			return fmt.Errorf("pause a follower: %w", err)
		}
		sleep.For(ctx, occasionalStalls.length)
		if err := syscall.Kill(pid, syscall.SIGCONT); err != nil {
			return fmt.Errorf("resume a follower: %w", err)
		}
	}
	return nil
}

func (s *server) followerPIDs() (pids []int, err error) {
	var leader int
	switch members := s.nodes.(type) {
	case replicatedRedis:
		leader = redisPrimary
	case *cluster.Cluster:
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if leader, err = members.Leader(ctx); err != nil {
			return nil, err
		}
	default:
		return nil, fmt.Errorf("cannot tell which nodes of %s are followers", s.target)
	}
	for node := 1; node <= len(s.Addrs()); node++ {
		if node != leader {
			pids = append(pids, s.PID(node))
		}
	}
	return pids, nil
}
