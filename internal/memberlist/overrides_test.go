package memberlist

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
	"ticketing/storage"
)

// listing returns a list in which node 3 is "STORE@HOST", or is missing for "-". The store 0 is not known.
func listing(entry string) (consensus.MemberList, consensus.Member) {
	store, host, ok := strings.Cut(entry, "@")
	if !ok {
		return consensus.MemberList{}, consensus.Member{}
	}
	m := consensus.Member{Node: 3, Store: consensus.StoreID{store[0] - '0'}, Addresses: consensus.Addresses{Client: host + ":1", Peer: host}}
	return consensus.MemberList{Members: []consensus.Member{m}}, m
}

// startWith is a server that starts with --peer 3=peer, or without the flag if peer is empty.
func startWith(t *testing.T, fs vfs.FS, peer, entry string) *Overrides {
	t.Helper()
	s, given := new(Overrides), map[consensus.NodeID]consensus.Addresses{}
	if peer != "" {
		given[3] = consensus.Addresses{Peer: peer}
	}
	list, _ := listing(entry)
	if err := errors.Join(s.Load(fs, "/", given, list), s.Update(fs, "/", list)); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAnOverrideCorrectsOnlyTheEntryForWhichItWasGiven(t *testing.T) {
	for name, c := range map[string]struct{ lists, want string }{
		"unchanged":                    {"1@old 1@old", "flag"},
		"a founder's store gets known": {"0@old 1@old", "flag"},
		"corrected":                    {"1@old 1@flag", "flag"},
		"replaced":                     {"1@old 1@flag 2@new", "new flag"},
		"replaced before a correction": {"1@old 2@new", "new flag"},
		"replaced behind a proxy":      {"1@old 2@old", "flag old"},
		"moved":                        {"1@old 1@flag 1@new", "new flag"},
		"moved back":                   {"1@old 1@flag 1@old", "old flag"},
		"a reused number":              {"1@old 1@flag - 2@new", "new flag"},
		"given before the join":        {"- 1@new", "flag new"},
	} {
		for _, restarts := range []bool{false, true} {
			fs, entries := vfs.NewMem(), strings.Fields(c.lists)
			s := startWith(t, fs, "flag", entries[0])
			for _, entry := range entries[1 : len(entries)-1] {
				list, _ := listing(entry)
				if err := s.Update(fs, "/", list); err != nil {
					t.Fatal(err)
				}
			}
			last := entries[len(entries)-1]
			if restarts {
				s = startWith(t, fs, "flag", last)
			}
			if _, m := listing(last); strings.Join(s.Dial(m), " ") != c.want {
				t.Errorf("%s, restart %t: dials %q, want %q", name, restarts, s.Dial(m), c.want)
			}
		}
	}
}

func TestANewValueOrAStartWithoutTheFlagBeginsAnew(t *testing.T) {
	_, moved := listing("1@new")
	for _, between := range []string{"", "other"} {
		fs := vfs.NewMem()
		startWith(t, fs, "flag", "1@old")
		if got := startWith(t, fs, between, "1@new").Dial(moved); len(got) != 1 || got[0] != cmp.Or(between, "new") {
			t.Errorf("with %q it dials %q", between, got)
		}
		if got := startWith(t, fs, "flag", "1@new").Dial(moved); len(got) != 1 || got[0] != "flag" {
			t.Errorf("after %q it dials %q", between, got)
		}
	}
}

func TestACorruptRecordOfOverridesStopsOnlyAServerThatNeedsIt(t *testing.T) {
	fs := vfs.NewMem()
	if err := storage.WritePeersFile(fs, "/", []byte("[{")); err != nil {
		t.Fatal(err)
	}
	err := new(Overrides).Load(fs, "/", map[consensus.NodeID]consensus.Addresses{3: {Peer: "flag"}}, consensus.MemberList{})
	if err == nil || !strings.Contains(err.Error(), "/PEERS is corrupt") {
		t.Errorf("got %v", err)
	}
	startWith(t, fs, "", "-")
	if names, _ := fs.List("/"); len(names) != 0 {
		t.Errorf("%q are left", names)
	}
}
