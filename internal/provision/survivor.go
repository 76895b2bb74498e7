package provision

import (
	"errors"
	"slices"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/storage"
)

// survivor is what is left of a cluster that has lost its majority.
type survivor struct {
	*memberlist.List // from its identity
	survey
	unreadable error // why the survey is empty
	latest     consensus.MemberList
	retired    consensus.Retirement
	clusterID  consensus.ClusterID // zero: not known
}

// examine makes do with the identity of a store that is damaged.
func examine(store *storage.Stopped) (s *survivor, err error) {
	s = new(survivor)
	if s.List, err = memberlist.Decode(store.Identity()); err != nil {
		return nil, err
	}
	if s.survey, err = surveyStore(store); errors.Is(err, storage.ErrDamaged) {
		s.unreadable = err
		s.record, _ = store.Membership() // it may have escaped the damage, and names the members to probe
	} else if err != nil {
		return nil, err
	}
	s.clusterID = s.ID
	if s.rules == 0 { // a waiting period that has not begun is still owed in full
		s.longestLease = Lease{Length: s.GrantAfter}
		s.longestInUse = s.longestLease
	}
	if s.latest, err = s.LatestOf(s.record); err != nil || s.record == nil {
		return s, err
	}
	record, err := memberlist.DecodeRecord(s.record)
	s.retired, s.lists = record.Retired, append(s.lists, record.Newest)
	s.clusterID = record.ClusterID()
	return s, err
}

// isUnusedSuccessor reports whether a recovery has made this store, and no server has run on it.
func (s *survivor) isUnusedSuccessor() bool {
	return s.Generation > 0 && s.Slot == 0 && s.record == nil && s.unreadable == nil
}

// neverCaughtUp reports whether the store lacks the log from before it became a member. The first
// member of a recovered cluster needs none, since its identity has what its predecessor knew.
func (s *survivor) neverCaughtUp() bool {
	isSuccessor := s.Generation > 0 && s.Slot == 0
	return !isSuccessor && s.last < max(s.Slot, 1)
}

// isOwnMajority reports whether the survivor is the only voter of the list in force and of all later ones.
func (s *survivor) isOwnMajority() bool {
	own, _ := s.latest.Member(s.Self)
	return own.Voter && s.latest.Voters() == 1 &&
		!slices.ContainsFunc(s.lists, func(l consensus.MemberList) bool { return l.Slot > s.latest.Slot && l.Voters() > 1 })
}

// addresses returns where the survivor listens.
func (s *survivor) addresses() consensus.Addresses {
	if own, ok := s.latest.Member(s.Self); ok && (own.Store == s.Store || own.Store == consensus.StoreID{}) {
		return own.Addresses
	}
	return s.Own().Addresses
}

// others returns a member for each peer address in the list in force and in later ones, and for each
// that --peer has given: the others are there while all members are being renumbered.
func (s *survivor) others(overridden []consensus.Member) (others []consensus.Member) {
	seen := []string{s.addresses().Peer}
	for _, list := range append([]consensus.MemberList{s.latest}, s.lists...) {
		for _, m := range list.Members {
			if list.Slot >= s.latest.Slot && !slices.Contains(seen, m.Peer) {
				others, seen = append(others, m), append(seen, m.Peer)
			}
		}
	}
	for _, m := range overridden {
		if m.Node != s.Self && !slices.Contains(seen, m.Peer) {
			others = append(others, m)
		}
	}
	return others
}
