package consensus

import (
	"errors"
	"slices"
)

// ChangePhase says how far a change of the members has come.
type ChangePhase uint8

const (
	// ChangeNone means that no change is under way.
	ChangeNone ChangePhase = iota
	// ChangeChecking means that the leader waits for a majority of the wanted voters to answer.
	ChangeChecking
	// ChangePending means that the list is in the log, and not applied yet.
	ChangePending
	// ChangeSpreading means that the list is applied here, but not yet by a majority of its voters.
	ChangeSpreading
)

// ChangeState is what a member knows of the change that is under way.
type ChangeState struct {
	Phase  ChangePhase
	Wanted []Member
	// Err says why the last Change on this member was given up.
	Err error
}

// Retirement says why a store takes no part in its cluster any more.
type Retirement uint8

const (
	// NotRetired is the state of every working member.
	NotRetired Retirement = iota
	// Removed means that a change has taken the store off the list, and is done.
	Removed
	// Superseded means that the cluster was recovered without this store.
	Superseded
	// Outdated means that the store is an old copy of a sole voter, whose cluster has grown since.
	Outdated
)

// List returns the list in force, with the stores as far as they are known.
func (c *Core) List() MemberList {
	l := c.cfg.List
	l.Members = slices.Clone(l.Members)
	for i := range l.Members {
		l.Members[i].Store = c.membership.record.Stores[i]
	}
	return l
}

// Contacts returns the members to dial and to admit, one for each number.
func (c *Core) Contacts() []Member {
	return slices.DeleteFunc(c.List().Members, func(m Member) bool { return m.Node == c.cfg.Node })
}

// Change begins to make wanted the members.
func (c *Core) Change(wanted []Member, down []NodeID) error {
	return errors.New("the members cannot be changed yet")
}

// ChangeState returns what this member knows of the change that is under way.
func (c *Core) ChangeState() ChangeState { return ChangeState{} }

// Retired says whether this store has left its cluster for good, and why.
func (c *Core) Retired() Retirement { return NotRetired }

// TransferTo is TransferLeadership with a given successor.
func (c *Core) TransferTo(NodeID) error {
	return errors.New("the successor cannot be named yet")
}
