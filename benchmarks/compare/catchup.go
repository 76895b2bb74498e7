package main

import (
	"context"
	"errors"
	"time"

	"ticketing/test/cluster"
)

// caughtUpWithin is how many entries a follower may lag and still count as caught up.
// Under load it is never exactly level with the leader.
const caughtUpWithin = 100

// Names of the two restarts in the recorded results.
const (
	withStore      = "with its store"
	withEmptyStore = "with an empty store"
)

func (c *comparison) catchUpParts() []part {
	return []part{{"catchup", threeNodes, c.catchUp, []*server{c.threeNodes("ticketd", c.maxKeys(), patientElections)}}}
}

// catchUp keeps a follower down for many commands and restarts it, first with its store
// and then with an empty one. It measures how long the follower takes to catch up, and
// the latency of other clients meanwhile.
func (c *comparison) catchUp(p part) (records results, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), awaitTimeout)
	defer cancel()
	s := p.servers[0]
	members := s.nodes.(*cluster.Cluster)
	leader, err := members.Leader(ctx)
	if err != nil {
		return nil, err
	}
	follower := leader%members.Size() + 1
	if err := errors.Join(members.Kill(follower), c.fillLog(s)); err != nil {
		return nil, err
	}
	others, err := startBystanders(ctx, s)
	if err != nil {
		return nil, err
	}
	defer others.stop()
	usual, err := others.usualLatency(c.size.calm)
	if err != nil {
		return nil, err
	}
	for _, restart := range []struct {
		name  string
		start func() error
	}{
		{withStore, func() error { return members.Start(follower) }},
		{withEmptyStore, func() error { return members.StartWithNewStore(ctx, follower) }},
	} {
		began := time.Now()
		if err := restart.start(); err != nil {
			return records, err
		}
		if err := awaitCatchUp(ctx, members, leader, follower); err != nil {
			return records, err
		}
		took := time.Since(began)
		during, err := others.latency(began)
		if err := errors.Join(err, members.Kill(follower)); err != nil {
			return records, err
		}
		records = append(records, c.trialRecord(p, s, restart.name, map[string]any{
			"caught_up_s": took.Seconds(), "others_usual": usual, "others_during": during,
		}))
	}
	return records, nil
}

// fillLog commits about size.many commands, and leaves a fifth as many keys held so
// that a snapshot is not empty.
func (c *comparison) fillLog(s *server) error {
	hold := c.config(s, deep, 0)
	hold.Hold = c.size.many / 5
	_, err := generate(hold)
	for commands := 0; err == nil && commands < c.size.many; {
		r, runErr := generate(c.config(s, deep, c.size.length))
		commands, err = commands+2*int(r.Pairs), runErr
	}
	return err
}

func awaitCatchUp(ctx context.Context, members *cluster.Cluster, leader, follower int) error {
	err := cluster.Poll(ctx, func() bool {
		ahead, err1 := members.Status(ctx, leader)
		behind, err2 := members.Status(ctx, follower)
		return err1 == nil && err2 == nil && behind.Applied+caughtUpWithin >= ahead.Applied && members.Ready(ctx, follower)
	})
	if err != nil {
		return err
	}
	if now, err := members.Leader(ctx); now != leader {
		return errors.Join(errors.New("the leader changed during the catch-up"), err)
	}
	return nil
}
