package server

import (
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
)

// Wire 3 has no way to greet a client as node 6.
func TestOnlyTheFirstFiveNodesServeWire3(t *testing.T) {
	for self, serves := range map[consensus.NodeID]bool{5: true, 6: false} {
		cfg := onDisk(t)
		list := consensus.MemberList{Cluster: consensus.ClusterID{1}, Slot: 9, Members: []consensus.Member{
			{Node: 1, Store: consensus.StoreID{1}, Voter: true, Addresses: consensus.Addresses{Client: "no..where:1", Peer: "no..where:2"}},
			{Node: self, Store: consensus.StoreID{2}, Addresses: consensus.Addresses{Client: "no..where:3", Peer: "no..where:4"}},
		}}
		var err error
		if cfg.Member, err = memberlist.FromList("blue", [32]byte{1}, self, list); err == nil {
			err = cfg.Member.CreateStore(cfg.FS, cfg.DataDir)
		}
		if err != nil {
			t.Fatal(err)
		}
		cfg.Addresses.Peer, cfg.Addresses.Wire3 = "127.0.0.1:0", "127.0.0.1:0"
		s := start(t, cfg)
		s.mustStop()
		if open, warned := s.Addresses().Wire3 != "", strings.Contains(s.logged(), "wire 3 stay closed"); open != serves || warned == serves {
			t.Errorf("node %d: the port is open: %v; log:\n%s", self, open, s.logged())
		}
	}
}

// A store that seems outdated may be the original, and then the only one that knows the leases and the last token.
func TestARetiredMemberIsToldToKeepItsStore(t *testing.T) {
	for why, mayBeOriginal := range map[consensus.Retirement]bool{consensus.Outdated: true, consensus.Removed: false, consensus.Superseded: false} {
		text := RetiredError{Why: why, DataDir: "/data"}.Error()
		if !strings.Contains(text, "keep /data") || strings.Contains(text, "if this is the original") != mayBeOriginal {
			t.Errorf("%s: %s", why, text)
		}
	}
}
