package backend

import (
	"cmp"
	"fmt"
	"strings"

	"ticketing/consensus"
	"ticketing/internal/api"
)

var phaseNames = map[consensus.ChangePhase]string{
	consensus.ChangeChecking:  "checking",
	consensus.ChangePending:   "pending",
	consensus.ChangeSpreading: "spreading",
}

// showMemberChange returns nil if no change is under way.
func showMemberChange(list consensus.MemberList, change consensus.ChangeState) *api.Change {
	if change.Phase == consensus.ChangeNone {
		return nil
	}
	// The first list, and one that is spreading, equal the list in force.
	what := cmp.Or(differences(list, consensus.MemberList{Members: change.Wanted}), "a majority has yet to apply the list")
	return &api.Change{Phase: phaseNames[change.Phase], What: what}
}

// differences says in words what becomes of each member.
func differences(before, after consensus.MemberList) string {
	var parts []string
	for id := consensus.NodeID(1); id <= consensus.MaxMembers && after.Members != nil; id++ {
		was, listed := before.Member(id)
		will, stays := after.Member(id)
		what := ""
		switch {
		case was == will:
			continue
		case !stays:
			what = "leaves"
		case !listed:
			what = "joins"
		case was.Store != will.Store:
			what = "gets a new store"
		case was.Voter != will.Voter:
			what = "gets a vote"
		default:
			what = "moves to " + will.Client
		}
		parts = append(parts, fmt.Sprintf("node %d %s", id, what))
	}
	return strings.Join(parts, ", ")
}
