package node

import (
	"errors"
	"fmt"
	"slices"

	"ticketing/consensus"
	"ticketing/lock"
)

// A change of the members takes one leader term or more, and its leader may fail on the way. So
// no request is remembered. The caller repeats it, at whichever node leads, and each call takes
// the next step from the list as it is then. That also makes an interrupted command safe to run again.

// ErrNotLeader means that a request about the members must go to the leader, once there is one.
var ErrNotLeader = errors.New("this node is not the leader")

// Progress says how far a request has come.
type Progress struct {
	Done       bool
	WaitingFor string           // unless Done
	Node       consensus.NodeID // the number of a joiner, once Done
}

// lastStep is the step that this leader has begun last. If a request comes to the same step
// again in the same term, the step has failed, and must not be tried for ever.
type lastStep struct {
	ballot    consensus.Ballot
	wanted    []consensus.Member // of a change
	successor consensus.NodeID   // of a transfer of leadership
	// forgetAt is when the request must have ended. The same step is then a new attempt.
	forgetAt consensus.MonotonicTime
}

// leftList is a list that this node has lately begun to change, as the leader.
type leftList struct {
	members  []consensus.Member
	forgetAt consensus.MonotonicTime
}

// RequestMembers takes the next step towards r. Repeat it until it is done. An error other than
// ErrNotLeader is a refusal, which is worded for the operator.
func (n *Node) RequestMembers(r MemberRequest) (Progress, error) {
	if waitingFor, err := n.stepUnderWay(); waitingFor != "" || err != nil {
		return Progress{WaitingFor: waitingFor}, err
	}
	self, list := n.cfg.Consensus.Node, n.core.List()
	wanted, err := n.plan(list, r)
	if err != nil {
		return Progress{}, err
	}
	own, _ := list.Member(self)
	switch {
	case r.Lead != 0 && r.Lead != self:
		return n.transfer([]consensus.NodeID{r.Lead})
	case slices.Equal(wanted, list.Members) && !n.core.ConfirmedSince(r.Arrived):
		return Progress{WaitingFor: "a majority of the voters to confirm the leader"}, nil
	case slices.Equal(wanted, list.Members):
		done := Progress{Done: true}
		if r.Join != nil {
			joined, _ := memberWithStore(wanted, r.Join.Store)
			done.Node = joined.Node
		}
		return done, nil
	case r.Join != nil && !r.Join.force && n.awaitedAnswer(r.Join.Replaces) != "":
		return Progress{WaitingFor: n.awaitedAnswer(r.Join.Replaces)}, nil
	case len(r.Remove) == 0 && n.leftLately(wanted):
		// Requests that contradict each other could otherwise undo each other's changes for ever,
		// each before the last has seen its own done. It is enough if one side waits, so a removal never does.
		//
		// The wait ends any circle of changes that takes less than stepTimeouts. A slower one can go on until one of its
		// commands times out.
		return Progress{WaitingFor: "the request whose change this one would undo to end"}, nil
	case !slices.Contains(wanted, own) && list.Voters() > 1:
		// The others would hang up on a leader that is removed or moved, and clients would wait for an election.
		return n.transfer(numbers(wanted, func(m consensus.Member) bool { return m.Voter && m.Node != self }))
	}
	if err := n.core.ChangeState().Err; err != nil && n.repeats(lastStep{wanted: wanted}) {
		n.lastStep = lastStep{}
		return refuseOrWait(err)
	}
	if err := n.core.Change(wanted, n.down(list, wanted)); err != nil {
		return refuseOrWait(err)
	}
	n.remember(lastStep{wanted: wanted})
	n.leave(list.Members)
	return Progress{WaitingFor: changePhases[consensus.ChangeChecking]}, nil
}

// refuseOrWait passes an error of the core on, unless it only says that the moment was bad.
func refuseOrWait(err error) (Progress, error) {
	if errors.Is(err, consensus.ErrTryAgain) {
		return Progress{WaitingFor: "another attempt (" + err.Error() + ")"}, nil
	}
	return Progress{}, err
}

var changePhases = map[consensus.ChangePhase]string{
	consensus.ChangeChecking:  "a majority of the voters to answer",
	consensus.ChangePending:   "the new list to be chosen",
	consensus.ChangeSpreading: "a majority of the voters to apply the new list",
}

// checkLeads returns an error unless this node leads a cluster, and is not stopping.
func (n *Node) checkLeads() error {
	switch {
	case n.cfg.Consensus.Store == consensus.StoreID{}:
		return errors.New("a standalone server has no members; to make it the first member of a cluster, use: ticketd init --convert")
	case !n.isLeader() || n.drain.begun():
		return ErrNotLeader
	}
	return nil
}

// stepUnderWay returns what must end before this node can take a step, if anything.
func (n *Node) stepUnderWay() (waitingFor string, err error) {
	phase := n.core.ChangeState().Phase
	if phase != consensus.ChangeNone && n.core.State().Role == consensus.RoleCandidate {
		return changePhases[phase], nil // it leads again in a moment
	}
	switch err := n.checkLeads(); {
	case err != nil:
		return "", err
	case phase != consensus.ChangeNone:
		return changePhases[phase], nil
	case n.core.TransferringLeadership():
		return "the next leader to take over", nil
	case !n.Serving():
		return "the leader to start serving", nil
	}
	return "", nil
}

// membersMayChange reports whether the rules that have member lists are active.
func (n *Node) membersMayChange() bool { return n.table.Version() >= lock.ReleaseLaterVersion }

// transfer passes the leadership to the first of the candidates that has caught up. A leader
// proposes nothing during a transfer, so it must not wait for one that is behind.
func (n *Node) transfer(candidates []consensus.NodeID) (Progress, error) {
	if n.now < n.lead.latest.since+minTenure {
		// Another request may have made this node the leader, and be on its way here. The two could
		// otherwise pass the leadership back and forth for ever.
		return Progress{WaitingFor: "other requests to reach the new leader"}, nil
	}
	for _, id := range candidates {
		if !n.canTakeOver(id) {
			continue
		}
		if n.repeats(lastStep{successor: id}) {
			n.lastStep = lastStep{}
			return Progress{}, fmt.Errorf("node %d did not take over as the leader: look at its log", id)
		}
		if err := n.core.TransferTo(id); err != nil {
			return refuseOrWait(err)
		}
		n.remember(lastStep{successor: id})
		return Progress{WaitingFor: fmt.Sprintf("node %d to take over as the leader", id)}, nil
	}
	return Progress{WaitingFor: consensus.NameNodes(candidates) + " to catch up"}, nil
}

// canTakeOver reports whether a follower is well, and has enough of the log to lead at once.
func (n *Node) canTakeOver(id consensus.NodeID) bool {
	f, _ := n.core.Follower(id)
	return f.Alive && f.CaughtUp && n.Up(id) && n.unfit(id) == ""
}

// stepDeadline returns when a step that begins now has succeeded or failed.
func (n *Node) stepDeadline() consensus.MonotonicTime {
	return n.now + stepTimeouts*n.cfg.Consensus.ElectionTimeout
}

func (n *Node) remember(step lastStep) {
	step.ballot, step.forgetAt = n.lead.ballot, n.stepDeadline()
	n.lastStep = step
}

// repeats reports whether step is the one that this leader has just tried.
func (n *Node) repeats(step lastStep) bool {
	last := &n.lastStep
	return last.ballot == n.lead.ballot && n.now < last.forgetAt &&
		last.successor == step.successor && slices.Equal(last.wanted, step.wanted)
}

// leave notes that a step begins to change this list.
func (n *Node) leave(members []consensus.Member) {
	n.leftLists = slices.DeleteFunc(n.leftLists, func(l leftList) bool { return n.now >= l.forgetAt })
	n.leftLists = append(n.leftLists, leftList{members, n.stepDeadline()})
}

func (n *Node) leftLately(members []consensus.Member) bool {
	return slices.ContainsFunc(n.leftLists, func(l leftList) bool { return n.now < l.forgetAt && slices.Equal(l.members, members) })
}
