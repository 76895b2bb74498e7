package jepsen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ticketing/test/kit/cluster"
)

// Interruption is what happens in the middle of each step of a change of the members. It is
// healed before the step's command is run again.
type Interruption string

// The member of a step is the one that joins, leaves, moves or is to lead.
const (
	Uninterrupted Interruption = ""
	KillCommand   Interruption = "killing the command"
	KillLeader    Interruption = "killing the leader"
	KillMember    Interruption = "killing the member"
	Partition     Interruption = "a partition" // of any shape around the leader, or of the member from all others
)

var interruptions = []Interruption{Uninterrupted, KillCommand, KillLeader, KillMember, Partition}

// command is one run of a method of Operator.
type command func(ctx context.Context, takenUp func()) error

// command runs a command about a member until it succeeds. After an interruption it is run again
// even if it has succeeded, as by an operator who has not seen its end.
func (c *changing) command(ctx context.Context, how Interruption, member int, run command) error {
	ctx, cancel := context.WithTimeout(ctx, stepPatience)
	defer cancel()
	var last error
	for ctx.Err() == nil {
		takenUp, outcome, err := c.attempt(ctx, how, member, run)
		if err = cmp.Or(err, crashOf(outcome)); err != nil {
			return err
		}
		if outcome == nil && !takenUp {
			return nil
		}
		if takenUp {
			how = Uninterrupted
		}
		if ctx.Err() == nil {
			last = outcome // a refusal is in order until the members have noticed who is up
		}
		c.waitUntil(ctx, c.now()+stepPause)
	}
	return errors.Join(fmt.Errorf("the command did not succeed: %w", ctx.Err()), last)
}

// attempt runs a command once, and interrupts it if the leader takes it up. outcome is the
// command's error, and err the harness's.
func (c *changing) attempt(ctx context.Context, how Interruption, member int, run command) (takenUp bool, outcome, err error) {
	if how == Uninterrupted {
		return false, run(ctx, nil), nil
	}
	running, kill := context.WithCancel(ctx)
	defer kill()
	begun, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- run(running, func() { close(begun) }) }()
	select {
	case outcome = <-ended:
		return false, outcome, nil
	case <-begun:
	}
	if how != KillCommand {
		err = c.interruptSoon(ctx, how, member)
		return true, <-ended, err
	}
	c.delay(ctx)
	kill()
	outcome = <-ended
	c.interrupted = c.interrupted || outcome != nil
	return true, outcome, nil
}

// crashOf returns the error of a command that has panicked, and otherwise nil.
func crashOf(outcome error) error {
	if failure, ok := errors.AsType[*cluster.ProcessError](outcome); ok && panicLine.MatchString(failure.Output) {
		return outcome
	}
	return nil
}

func (c *changing) delay(ctx context.Context) {
	c.waitUntil(ctx, c.now()+interruptionDelay.least+time.Duration(c.Int64N(int64(interruptionDelay.most-interruptionDelay.least))))
}

// interruptSoon kills a node or cuts links, and heals that. It may leave no majority for a moment,
// but it costs no store.
func (c *changing) interruptSoon(ctx context.Context, how Interruption, member int) error {
	if how == Uninterrupted {
		return nil
	}
	c.delay(ctx)
	switch how {
	case KillLeader:
		return c.killAndRestart(ctx, c.leader())
	case KillMember:
		return c.killAndRestart(ctx, member)
	}
	partition := Fault{Kind: KindPartition, Shape: shapes[c.IntN(len(shapes))], Nodes: []int{c.leader()}}
	if c.IntN(2) == 0 {
		partition.Shape, partition.Nodes = LeaderAlone, []int{member}
	}
	links := partition.Cuts(0, c.cluster.Size())
	err := eachLink(links, c.cluster.Cut)
	c.interrupt(ctx, fmt.Sprint("cut the links ", links))
	return errors.Join(err, eachLink(links, c.cluster.Heal))
}

func (c *changing) killAndRestart(ctx context.Context, n int) error {
	if c.reserved.take([]int{n}) {
		defer c.reserved.give([]int{n})
	} else if !slices.Contains(c.leaving, n) {
		return nil // the procedure has stopped it, and the next leader has not been seen yet
	}
	if c.cluster.Kill(n) != nil {
		return nil // it has exited by itself, which watch or remove will judge
	}
	c.interrupt(ctx, fmt.Sprint("killed node ", n))
	return c.launch(n)
}

// interrupt notes an interruption that has begun, and lets it last.
func (c *changing) interrupt(ctx context.Context, what string) {
	c.interrupted = true
	c.eventLog.logf("interrupting the change: %s", what)
	c.waitUntil(ctx, c.now()+interruptionLasts)
}
