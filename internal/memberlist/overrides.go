package memberlist

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/storage"
)

// Overrides are the values of "ticketd serve --peer". Each corrects the entry that the list had when the
// value was first given, and no later one. That entry is saved in the data directory, because after a
// restart nothing else tells a forgotten flag from a new one.
//
// An override whose entry has changed remains a second choice, since it may be a proxy that is the only
// way to its member. The listed address is no choice before that: a copy of the member may run there.
//
// The zero value has none, and so does nil for Dial and Listen. It is safe for concurrent use.
type Overrides struct {
	mu    sync.Mutex
	all   []override
	saved []byte // what the file has
}

type override struct {
	Node consensus.NodeID
	At   consensus.Addresses // without Client, only Peer is overridden
	Was  consensus.Member    // the entry that it corrects; zero if the number was free
	Rank rank
}

// rank is where an override stands beside the listed address. It only moves down, also if the list
// returns to what it was.
type rank int

const (
	instead    rank = iota // the entry is unchanged
	beforeList             // the number has been free, or has gone to another store
	behindList             // the member has got other addresses
)

// rankBeside returns the rank of o while the list has m, which is zero if the number is free.
func (o *override) rankBeside(m consensus.Member) rank {
	listed := m.Node != 0 && o.Was.Node != 0
	switch {
	case listed && (m.Peer != o.Was.Peer || o.At.Client != "" && m.Addresses != o.Was.Addresses):
		return behindList
	case !listed || m.Store != o.Was.Store && o.Was.Store != consensus.StoreID{}: // founders are listed without stores
		return max(o.Rank, beforeList)
	}
	return o.Rank
}

// Load sets the overrides to given. Those that were not saved in dir correct list.
func (s *Overrides) Load(fs vfs.FS, dir string, given map[consensus.NodeID]consensus.Addresses, list consensus.MemberList) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier, text, err := readOverrides(fs, dir)
	if err != nil && len(given) > 0 {
		return err
	}
	s.all, s.saved = nil, text
	for _, n := range slices.Sorted(maps.Keys(given)) {
		o := override{Node: n, At: given[n]}
		o.Was, _ = list.Member(n)
		for _, e := range earlier {
			if e.Node == n && e.At.Peer == o.At.Peer && e.At.Client == o.At.Client {
				o.Was, o.Rank = e.Was, e.Rank
			}
		}
		s.all = append(s.all, o)
	}
	return nil
}

// Update takes note of the list in force, and saves what has changed in dir. The caller must have the store open.
func (s *Overrides) Update(fs vfs.FS, dir string, list consensus.MemberList) error {
	text, changed := s.follow(list)
	if !changed {
		return nil
	}
	if err := storage.WritePeersFile(fs, dir, text); err != nil { // without the mutex, which a round may need
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saved = text
	return nil
}

// follow returns what the file must have beside list, and whether it has something else.
func (s *Overrides) follow(list consensus.MemberList) (text []byte, changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.all {
		m, _ := list.Member(s.all[i].Node)
		s.all[i].Rank = s.all[i].rankBeside(m)
	}
	if s.all != nil {
		text, _ = json.Marshal(s.all) // it has only numbers and strings
	}
	return text, !bytes.Equal(text, s.saved)
}

// Dial returns the peer addresses at which to dial another member, the better one first.
func (s *Overrides) Dial(m consensus.Member) []string {
	choices, r := s.choices(m)
	if r == instead {
		choices = choices[:1]
	}
	var peers []string
	for _, at := range choices {
		peers = append(peers, at.Peer)
	}
	return slices.Compact(peers)
}

// Listen returns where this member, which is listed as own, may listen, the better choice first. The listed
// addresses are always among them, for a new member that has inherited the settings of its predecessor.
func (s *Overrides) Listen(own consensus.Member) []consensus.Addresses {
	choices, _ := s.choices(own)
	return slices.Compact(choices)
}

func (s *Overrides) choices(m consensus.Member) ([]consensus.Addresses, rank) {
	if s == nil {
		return []consensus.Addresses{m.Addresses}, instead
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.all, func(o override) bool { return o.Node == m.Node })
	if i < 0 {
		return []consensus.Addresses{m.Addresses}, instead
	}
	at, r := s.all[i].At, s.all[i].rankBeside(m)
	if peer := at.Peer; at.Client == "" {
		at = m.Addresses
		at.Peer = peer
	}
	if r == behindList {
		return []consensus.Addresses{m.Addresses, at}, r
	}
	return []consensus.Addresses{at, m.Addresses}, r
}

// Overridden returns the members to which the last server in dir gave other addresses, with those addresses.
func Overridden(fs vfs.FS, dir string) (members []consensus.Member, err error) {
	all, _, err := readOverrides(fs, dir)
	for _, o := range all {
		members = append(members, consensus.Member{Node: o.Node, Addresses: o.At})
	}
	return members, err
}

func readOverrides(fs vfs.FS, dir string) (all []override, text []byte, err error) {
	if text, err = storage.ReadPeersFile(fs, dir); text == nil {
		return nil, nil, err
	}
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, text, fmt.Errorf("%s is corrupt (%w); it only records the use of --peer, so delete it",
			filepath.Join(dir, storage.PeersFile), err)
	}
	return all, text, nil
}
