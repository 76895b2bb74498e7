package explore

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/consensus"
	"ticketing/test/model/logsim"
)

// resource is something of which an exploration has only so many.
type resource uint8

const (
	// campaigns includes those that a member starts by itself, as a preempted leader does.
	campaigns resource = iota
	raises             // campaigns of a leader that nothing forces it to
	proposals
	crashes
	heartbeats
	handOvers
	changes
	departures // also the cost of the steps that happen only as one
	resources

	free = resources // the cost of a step that may happen any number of times
)

func (r resource) isCampaign() bool { return r == campaigns || r == raises || r == changes }

// budget is how much there is of each resource.
type budget [resources]int8

// pay takes one of r, and reports whether there was one.
func (b *budget) pay(r resource) bool {
	if r == free {
		return true
	}
	b[r]--
	return b[r] >= 0
}

func (b budget) atLeast(other budget) bool {
	for r := range b {
		if b[r] < other[r] {
			return false
		}
	}
	return true
}

func (b budget) String() string {
	names := [resources]string{"campaigns", "raises", "proposals", "crashes", "heartbeats", "hand-overs", "changes", "k"}
	var parts []string
	for r, n := range b {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%s=%d", names[r], n))
		}
	}
	return strings.Join(parts, " ")
}

// step is something that happens to one member, other than the arrival of a message. It is
// given as a command of a scenario, so whatever a scenario can do can be explored.
type step struct {
	cost    resource
	pattern string // the command with N for the member
	command string
}

// stepsOf lists what can happen to m now. The free steps come first, and the first of them is
// what an orderly schedule does next.
// The members may be changed to any of lists.
func stepsOf(m *logsim.Member, lists []string) (steps []step) {
	add := func(cost resource, command string) {
		steps = append(steps, step{cost, command, strings.Replace(command, "N", fmt.Sprint(m.ID), 1)})
	}
	if m.Core == nil {
		if m.Created() {
			add(crashes, "restart N")
		}
		return steps
	}
	for n := len(m.Disk.Waiting); n > 0; n-- {
		add(free, fmt.Sprint("persist N ", n))
	}
	if m.HasRead() {
		add(free, "read N")
	}
	if m.HasChunk() {
		add(free, "chunk N")
	}
	if m.Core.Probe().Leads() {
		add(raises, "campaign N")
		add(heartbeats, "beat N")
		add(handOvers, "handover N")
	} else if m.Core.Probe().Votes() {
		add(campaigns, "campaign N")
	}
	if m.Sim.Stores > 0 {
		add(departures, "redial N")
		if m.Core.Probe().OnProbation() {
			add(departures, "trust N")
		}
		if !m.Core.Probe().Leads() {
			add(departures, "timeout N")
		}
	}
	for _, list := range lists {
		if mayChange(m, m.Sim.ParseList(list)) {
			add(changes, changeTo(list))
		}
	}
	if m.Core.Ready() {
		add(proposals, fmt.Sprint("propose N v", m.Core.State().Last+1))
	}
	// This is a crash too. To the others, a member that stays down is one whose messages are lost.
	// A write that is durable but not reported is likewise a "persist" whose messages are lost.
	add(crashes, "restart N")
	return steps
}

func changeTo(list string) string { return "change N " + list + " frozen" }

// mayChange reports whether m would begin a change to wanted.
func mayChange(m *logsim.Member, wanted []consensus.Member) bool {
	c := m.Core
	slices.SortFunc(wanted, func(a, b consensus.Member) int { return int(a.Node) - int(b.Node) })
	return c.Probe().Leads() && !c.TransferringLeadership() && c.ChangeState().Phase == consensus.ChangeNone &&
		c.CheckChange(wanted) == nil && !slices.Equal(wanted, c.List().Members)
}
