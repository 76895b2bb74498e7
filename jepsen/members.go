package jepsen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"ticketing/internal/api"
	"ticketing/jepsen/record"
)

// Change is what a fault of KindMembers does. Each ends with the numbers and addresses that the
// cluster began with, so that the rest of a plan can be drawn beforehand.
type Change string

// The changes follow the procedures of docs/MEMBERS.md.
const (
	ChangeResize  Change = "resize"  // three voters grow to five and shrink again, or five shrink and grow
	ChangeRejoin  Change = "rejoin"  // a member is removed, and joins with a new store
	ChangeReplace Change = "replace" // a machine dies, and is replaced while only a majority is up
	ChangeMove    Change = "move"    // a member gets other addresses, and then its own again
	ChangeLead    Change = "lead"    // another member is made the leader
)

var changes = []Change{ChangeResize, ChangeRejoin, ChangeReplace, ChangeMove, ChangeLead}

// exitRetired is the exit code of a member that has been removed.
const exitRetired = 3

// changing is one fault of KindMembers. This file has its procedures, and interrupt.go runs
// their commands.
type changing struct {
	*nemesis
	*rand.Rand
	interruption Interruption

	voters  []int // of the list in force, once the latest step is complete; rising
	down    []int // members that the procedure keeps down
	leaving []int // members that exit by themselves once they learn of their removal

	interrupted bool // since the last completed change
	event       record.Event
	told        []string // the completed changes, in words
}

// changeMembers carries out a fault of KindMembers.
func (m *nemesis) changeMembers(ctx context.Context, f Fault) {
	if ctx.Err() != nil {
		return
	}
	c := &changing{nemesis: m, Rand: rand.New(rand.NewPCG(f.Seed, 0)), interruption: f.Interruption, voters: m.allNodes()}
	c.event = record.Event{From: m.eventLog.now(), Kind: string(f.Kind), What: f.String()}
	m.eventLog.logf("injecting: %v", f)
	var err error
	// Stores are given up below. That leaves a majority only if every listed voter works now.
	if m.allRun() && m.poll(ctx, healthPatience, func() bool { return c.unsettled(ctx) == "" }) {
		err = c.carryOut(ctx, f.Change)
	} else {
		m.eventLog.logf("skipped, because not all nodes are healthy: %v", f)
	}
	c.event.Until, c.event.Effect = m.eventLog.now(), strings.Join(c.told, "; ")
	m.eventLog.write(c.event)
	m.eventLog.logf("healed: %v: %s", f, cmp.Or(c.event.Effect, "no effect was seen"))
	if err != nil {
		m.stranded.Store(true)
		m.failed(f.String(), err)
	}
}

func (c *changing) carryOut(ctx context.Context, change Change) error {
	n := c.voters[c.IntN(len(c.voters))]
	if c.IntN(2) == 0 {
		n = c.leader()
	}
	switch change {
	case ChangeResize:
		if len(c.voters) < nodesMost {
			return c.growAndShrink(ctx)
		}
		return c.leaveAndReturn(ctx, "shrink", "grow", n, c.other(n))
	case ChangeRejoin:
		return c.leaveAndReturn(ctx, "remove", "rejoin", n)
	case ChangeReplace:
		return c.replace(ctx, n)
	case ChangeMove:
		if err := c.move(ctx, n, true); err != nil {
			return err
		}
		c.waitUntil(ctx, c.now()+changedFor)
		return c.move(ctx, n, false)
	case ChangeLead:
		return c.lead(ctx, c.other(c.leader()))
	}
	panic(fmt.Sprintf("BUG: the change %q", change))
}

func (c *changing) growAndShrink(ctx context.Context) error {
	size := len(c.voters)
	added := numbers(size+1, nodesMost)
	c.operator.Announce(nodesMost)
	if err := c.add(ctx, "grow", added); err != nil {
		return err
	}
	if c.IntN(2) == 0 { // so that the leader is among those that are removed
		if err := c.lead(ctx, added[c.IntN(len(added))]); err != nil {
			return err
		}
	}
	c.waitUntil(ctx, c.now()+changedFor)
	if err := c.remove(ctx, "shrink", added); err != nil {
		return err
	}
	c.operator.Announce(size)
	return nil
}

func (c *changing) leaveAndReturn(ctx context.Context, leaving, returning string, nodes ...int) error {
	slices.Sort(nodes) // a new member gets the lowest free number
	if err := c.remove(ctx, leaving, nodes); err != nil {
		return err
	}
	c.waitUntil(ctx, c.now()+changedFor)
	return c.add(ctx, returning, nodes)
}

// add lets nodes join, which are reserved and have no store, and waits until they vote.
func (c *changing) add(ctx context.Context, name string, nodes []int) error {
	for _, n := range nodes {
		if err := c.join(ctx, n, false, false); err != nil {
			return err
		}
	}
	c.voters = slices.Sorted(slices.Values(append(c.voters, nodes...)))
	return c.complete(ctx, name, nodes...)
}

// join makes the store of node n, which is reserved, and starts it. Either the command is
// interrupted, or what follows the start: catching up and the promotion.
func (c *changing) join(ctx context.Context, n int, away, replaces bool) error {
	early, late := c.interruption, Uninterrupted
	if early == KillMember || early != KillCommand && c.IntN(2) == 0 {
		early, late = late, early
	}
	err := c.command(ctx, early, n, func(ctx context.Context, takenUp func()) error {
		return c.operator.Join(ctx, n, c.other(n), away, replaces, takenUp)
	})
	if err != nil {
		return err
	}
	c.eventLog.outdateDigests()
	if err := c.launch(n); err != nil {
		return err
	}
	c.reserved.give([]int{n})
	return c.interruptSoon(ctx, late, n)
}

// remove takes nodes off the list, sees them exit, and deletes their stores. They stay reserved.
func (c *changing) remove(ctx context.Context, name string, nodes []int) error {
	c.reserved.take(nodes)
	c.leaving = nodes
	err := c.command(ctx, c.interruption, nodes[0], func(ctx context.Context, takenUp func()) error {
		return c.operator.Remove(ctx, nodes, takenUp)
	})
	if err != nil {
		return err
	}
	c.voters = without(c.voters, nodes...)
	if err := c.complete(ctx, name, nodes...); err != nil {
		return err
	}
	for _, n := range nodes {
		if !c.poll(ctx, stepPatience, func() bool { return !c.cluster.Running(n) }) {
			return fmt.Errorf("node %d was removed, and goes on running", n)
		}
		if code := c.operator.ExitCode(n); code != exitRetired {
			c.eventLog.exit(n, fmt.Sprintf("was removed, and exited with code %d instead of %d", code, exitRetired), c.cluster.Log(n))
		}
		if err := c.operator.Discard(n); err != nil {
			return err
		}
	}
	c.leaving = nil
	return nil
}

// replace loses the store of node n. Of five voters a second one is down meanwhile, so that the
// replacement has just a majority.
func (c *changing) replace(ctx context.Context, n int) error {
	var resting []int
	if len(c.voters) == nodesMost {
		resting = []int{c.other(n)}
	}
	c.down = append([]int{n}, resting...)
	c.reserved.take(c.down)
	if err := errors.Join(each(c.down, c.cluster.Kill), c.operator.Discard(n)); err != nil {
		return err
	}
	c.down = resting
	away := c.IntN(2) == 0
	if err := c.join(ctx, n, away, true); err != nil {
		return err
	}
	if err := c.complete(ctx, "replace", n); err != nil {
		return err
	}
	if err := c.wake(); err != nil {
		return err
	}
	if err := c.settle(ctx); err != nil || !away {
		return err
	}
	return c.move(ctx, n, false)
}

// move changes the addresses of node n, either while it runs or while it is stopped.
func (c *changing) move(ctx context.Context, n int, away bool) error {
	if c.interruption != KillMember && c.IntN(2) == 0 {
		c.down = []int{n}
		c.reserved.take(c.down)
		if err := c.cluster.Stop(n); err != nil {
			c.exited(n, "did not stop cleanly", err)
		}
	}
	err := c.command(ctx, c.interruption, n, func(ctx context.Context, takenUp func()) error {
		return c.operator.Move(ctx, n, away, takenUp)
	})
	if err := errors.Join(err, c.wake()); err != nil {
		return err
	}
	return c.complete(ctx, "move", n)
}

func (c *changing) lead(ctx context.Context, n int) error {
	err := c.command(ctx, c.interruption, n, func(ctx context.Context, takenUp func()) error {
		return c.operator.Lead(ctx, n, takenUp)
	})
	if err != nil {
		return err
	}
	return c.complete(ctx, "lead", n)
}

// wake starts the members that the procedure has kept down.
func (c *changing) wake() error {
	defer c.reserved.give(c.down)
	err := each(c.down, c.launch)
	c.down = nil
	return err
}

// launch starts a node. One that is leaving may have learnt of its removal, and exit at once.
func (c *changing) launch(n int) error {
	err := c.cluster.Start(n)
	switch {
	case err == nil:
		c.eventLog.note(record.StartKind, []int{n}, fmt.Sprintf("node %d started", n))
	case !slices.Contains(c.leaving, n): // else remove looks at its exit code
		c.exited(n, "failed to start", err)
		return fmt.Errorf("node %d does not start", n)
	}
	return nil
}

// complete waits until a change has taken effect everywhere, and records it.
func (c *changing) complete(ctx context.Context, name string, nodes ...int) error {
	if err := c.settle(ctx); err != nil {
		return fmt.Errorf("%s %s: %w", name, Fault{Nodes: nodes}.whom(), err)
	}
	suffix := sayIf(c.interrupted, ", interrupted")
	c.interrupted = false
	c.event.Changes = append(c.event.Changes, name+suffix)
	c.event.Nodes = slices.Compact(slices.Sorted(slices.Values(append(c.event.Nodes, nodes...))))
	c.told = append(c.told, fmt.Sprintf("%s: %s%s", name, Fault{Nodes: nodes}.whom(), suffix))
	c.eventLog.logf("changed the members: %s", c.told[len(c.told)-1])
	return nil
}

func (c *changing) settle(ctx context.Context) error {
	var why string
	if c.poll(ctx, stepPatience, func() bool { why = c.unsettled(ctx); return why == "" }) {
		return nil
	}
	return cmp.Or(ctx.Err(), fmt.Errorf("after %v, %s", stepPatience, why))
}

// unsettled says what is missing until each voter that is up serves, and has a list of just the voters.
func (c *changing) unsettled(ctx context.Context) string {
	of := c.statuses(ctx)
	ctx, cancel := context.WithTimeout(ctx, healthPatience)
	defer cancel()
	for _, n := range without(c.voters, c.down...) {
		if s := of[n]; !s.Ready || s.Role != "leader" && s.Role != "follower" {
			return fmt.Sprintf("node %d is not a voter that serves (%s)", n, cmp.Or(s.NotReady, s.Role, "no answer"))
		}
		list, err := c.operator.Members(ctx, n)
		isVoter := func(m api.ListedMember, voter int) bool { return m.Voter && m.Node == voter }
		if err != nil || list.Change != nil || !slices.EqualFunc(list.Members, c.voters, isVoter) {
			return fmt.Sprintf("node %d does not list just the voters %v: %+v, %v", n, c.voters, list, err)
		}
	}
	return sayIf(!slices.Contains(c.voters, c.leader()), "none of the voters was seen to lead")
}

func (c *changing) leader() int { return int(c.eventLog.leader.Load()) }

// other draws a voter that is up, but not node n.
func (c *changing) other(n int) int {
	others := without(without(c.voters, c.down...), n)
	return others[c.IntN(len(others))]
}

func without(nodes []int, these ...int) []int {
	return slices.DeleteFunc(slices.Clone(nodes), func(n int) bool { return slices.Contains(these, n) })
}
