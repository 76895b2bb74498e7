package consensus

import (
	"errors"
	"slices"
)

// A cluster in memory has fixed places: its members' numbers and addresses never change, and every quorum is a
// majority of all places. Machines that are no quorum of one cluster may found the next, so a quorum must not shrink
// while members are being replaced. docs/internals/MEMORY.md has the rules.

// ErrFixedPlaces refuses every change to a cluster in memory but the replacement of a member by its restarted process.
var ErrFixedPlaces = errors.New("this cluster runs with --memory, so its members are those of --members, and a machine " +
	"that restarts takes back its place by itself: to change them, stop all members and start them with the new list")

// Quorum returns how many voters of l are a quorum.
func (c *Core) Quorum(l MemberList) int {
	if c.cfg.InMemory {
		return len(l.Members)/2 + 1
	}
	return l.Voters()/2 + 1
}

// checkPlaces returns ErrFixedPlaces if this cluster must not have the wanted numbers and addresses.
func (c *Core) checkPlaces(wanted []Member) error {
	samePlace := func(a, b Member) bool { return a.Node == b.Node && a.Addresses == b.Addresses }
	if c.cfg.InMemory && !slices.EqualFunc(c.lists.inForce.Members, wanted, samePlace) {
		return ErrFixedPlaces
	}
	return nil
}
