package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"ticketing/consensus"
	"ticketing/internal/api"
	"ticketing/internal/logqueue"
	"ticketing/internal/memberaddr"
	"ticketing/internal/memberlist"
	"ticketing/internal/sleep"
	"ticketing/node"
	"ticketing/server/internal/admin"
	"ticketing/storage"
)

// memberList returns the list in force.
func (b *Backend) memberList(ctx context.Context) (api.MemberList, error) {
	return onLoop(ctx, b, func(r *Replica) api.MemberList {
		list := r.Node.List()
		return api.MemberList{Cluster: b.cfg.Member.Cluster, Members: showList(list), Change: showMemberChange(list, r.Node.ChangeState())}
	})
}

func showList(list consensus.MemberList) (shown []api.ListedMember) {
	for _, m := range list.Members {
		shown = append(shown, api.ListedMember{Node: int(m.Node), Voter: m.Voter, Store: showID(m.Store),
			Client: m.Client, Peer: m.Peer, HTTP: m.HTTP, TLS: m.TLS, Wire3: m.Wire3})
	}
	return shown
}

// memberPlan is a request, and what it would make of the list.
type memberPlan struct {
	request       node.MemberRequest
	before, after consensus.MemberList
}

// changeMembers carries out c, or only plans it. The plan takes a round of its own, which ends by
// reading the clock. A leader that wakes from a pause could otherwise call c done by its old list.
func (b *Backend) changeMembers(ctx context.Context, c admin.MemberChange) (api.MemberPlan, error) {
	plan, err := askLeader(ctx, b, func(n *node.Node) (p memberPlan, _ node.Progress, err error) {
		p.before = n.List()
		if p.request, err = memberRequest(c, p.before); err == nil {
			p.after, err = n.PlanMembers(p.request)
		}
		return p, node.Progress{Done: true}, err
	})
	if err != nil {
		return api.MemberPlan{}, err
	}
	shown := api.MemberPlan{Members: showList(plan.after), Advice: memberlist.ClientAdvice(plan.before, plan.after)}
	if successor, named := plan.before.Member(plan.request.Lead); named {
		shown.Advice = []string{memberlist.LeaderAdvice(successor)}
	}
	if c.DryRun {
		return shown, nil
	}
	err = b.audited(logqueue.MemberChange, []any{"request", describeRequest(c), "by", c.By}, func() error {
		var arrived consensus.MonotonicTime // used only on the loop
		list, err := askLeader(ctx, b, func(n *node.Node) (consensus.MemberList, node.Progress, error) {
			// The planned request would undo what another command has changed since.
			request, err := memberRequest(c, n.List())
			if err != nil {
				return consensus.MemberList{}, node.Progress{}, err
			}
			arrived = cmp.Or(arrived, n.Now())
			request.Arrived = arrived
			progress, err := n.RequestMembers(request)
			return n.List(), progress, err
		})
		shown.Done, shown.Members = true, showList(list)
		return err
	})
	return shown, err
}

// memberRequest needs the list, because a host alone stands for the kinds of address that the member has.
func memberRequest(c admin.MemberChange, list consensus.MemberList) (r node.MemberRequest, err error) {
	r.Lead, r.Among = consensus.NodeID(c.Lead), c.Stores
	for _, id := range c.Remove {
		r.Remove = append(r.Remove, consensus.NodeID(id))
	}
	if c.Set != 0 {
		old, _ := list.Member(consensus.NodeID(c.Set))
		r.Set = &node.SetRequest{Node: consensus.NodeID(c.Set)}
		r.Set.Addresses, err = memberaddr.ParseAddress(c.Address, old.Addresses)
		if err == nil && old.HTTP != "" && r.Set.Addresses.HTTP == "" {
			err = fmt.Errorf("node %d would serve no HTTP, so no command could reach it while it leads: add http= to the address", c.Set)
		}
	}
	return r, err
}

// describeRequest uses the words of "ticket member".
func describeRequest(c admin.MemberChange) string {
	switch {
	case c.Set != 0:
		return fmt.Sprintf("set %d --address %s", c.Set, c.Address)
	case c.Lead != 0:
		return fmt.Sprint("lead ", c.Lead)
	}
	text := "remove"
	for _, id := range c.Remove {
		text += fmt.Sprint(" ", id)
	}
	return text
}

// replace puts a new store in a member's place.
func (b *Backend) replace(ctx context.Context, r admin.Replacement) error {
	id, err := storage.ParseID(r.Store)
	if err != nil {
		return refusal(err)
	}
	// A follower must not write the audit line, since it changes nothing.
	notLeader, err := onLoop(ctx, b, func(replica *Replica) error { return b.otherLeader(replica.Node) })
	if err := cmp.Or(err, notLeader); err != nil {
		return err
	}
	request := fmt.Sprintf("replace-store %d %s", r.Node, r.Store)
	if r.Force {
		request += " --force"
	}
	return b.audited(logqueue.MemberChange, []any{"request", request, "by", r.By}, func() error {
		_, err := askLeader(ctx, b, func(n *node.Node) (struct{}, node.Progress, error) {
			progress, err := n.Replace(consensus.NodeID(r.Node), consensus.StoreID(id), r.Force)
			return struct{}{}, progress, err
		})
		return err
	})
}

// audited calls change only if the audit log has taken its line, and follows that up unless
// the change is known to be done.
func (b *Backend) audited(action string, attrs []any, change func() error) error {
	if err := b.cfg.Log.Audit(action, attrs...); err != nil {
		return err
	}
	err := change()
	if _, refused := errors.AsType[*admin.ConflictError](err); refused {
		b.cfg.Log.Retract(action, err, attrs...)
	} else if err != nil {
		b.cfg.Log.Unfinished(action, err, attrs...)
	}
	return err
}

// askLeader repeats step on the event loop until it is done or refused, or another member
// leads. It sits out a time without a leader, because each change begins a new term.
func askLeader[T any](ctx context.Context, b *Backend, step func(*node.Node) (T, node.Progress, error)) (none T, _ error) {
	type outcome struct {
		value    T
		progress node.Progress
		err      error
	}
	for waitingFor := "the event loop"; ; {
		got, err := onLoop(ctx, b, func(r *Replica) outcome {
			value, progress, err := step(r.Node)
			switch {
			case !errors.Is(err, node.ErrNotLeader):
				return outcome{value, progress, refusal(err)}
			case r.Node.Status().Consensus.Leader == 0:
				return outcome{progress: node.Progress{WaitingFor: "a leader"}}
			}
			return outcome{progress: node.Progress{WaitingFor: "a leader"}, err: b.otherLeader(r.Node)}
		})
		switch {
		case err != nil && ctx.Err() == nil:
			return none, err
		case got.err != nil || got.progress.Done:
			return got.value, got.err
		}
		waitingFor = cmp.Or(got.progress.WaitingFor, waitingFor)
		if !sleep.For(ctx, pollInterval) {
			return none, fmt.Errorf("not done yet: waiting for %s", waitingFor)
		}
	}
}

// otherLeader returns an error that names the leader, unless that is this node.
func (b *Backend) otherLeader(n *node.Node) error {
	if leader := n.Status().Consensus.Leader; leader != b.cfg.Member.Self {
		m, _ := n.List().Member(leader)
		return &admin.NotLeaderError{HTTP: m.HTTP}
	}
	return nil
}
