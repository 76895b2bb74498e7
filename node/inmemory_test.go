package node

import (
	"errors"
	"testing"

	"ticketing/consensus"
)

func inMemory(c *Config) { c.Consensus.InMemory = true }

// foundInMemory starts the first few of the founders. The others' stores never exist.
func foundInMemory(t *testing.T, places, present int, change ...func(*Config)) *fleet {
	f, list := &fleet{t: t, now: second}, founders(places)
	list.Cluster = consensus.ClusterID{1}
	for i := range list.Members {
		list.Members[i].Store = consensus.StoreID{byte(i + 1)}
		if i >= present {
			list.Members[i].Store[1] = 0xff
		}
	}
	for _, m := range list.Members[:present] {
		f.start(m.Node, m.Addresses, list, append(change, inMemory)...)
	}
	f.leader()
	return f
}

func inPlaceOf(id consensus.NodeID, store consensus.StoreID) MemberRequest {
	return MemberRequest{Join: &JoinRequest{Store: store, Addresses: addressesAt(id), Replaces: id, InPlace: true}}
}

func TestAMajorityFoundsInMemoryAndTheRestComesInLater(t *testing.T) {
	f := foundInMemory(t, 3, 2)
	f.must(inPlaceOf(3, f.nextStore()))
	f.start(3, addressesAt(3), f.leader().node.List(), inMemory)
	f.expect(ids(1, 2, 3), nil)
}

func TestAQuorumInMemoryDoesNotShrinkWithTheVoters(t *testing.T) {
	f := foundInMemory(t, 5, 3)
	f.must(inPlaceOf(4, consensus.StoreID{44}))
	f.must(inPlaceOf(5, consensus.StoreID{55}))
	f.expect(ids(1, 2, 3), ids(4, 5))
	f.stop(int(f.leader().id())%3 + 1)
	f.wait(10 * testElection)
	for _, m := range f.running() {
		if m.node.Serving() {
			t.Errorf("node %d serves with two of five machines", m.id())
		}
	}
}

func TestThePlacesOfAClusterInMemoryCannotChange(t *testing.T) {
	f := foundInMemory(t, 3, 2)
	moved := inPlaceOf(3, f.nextStore())
	moved.Join.Addresses.Client = "elsewhere:1"
	for name, r := range map[string]MemberRequest{
		"add":               {Join: &JoinRequest{Store: f.nextStore(), Addresses: addressesAt(4)}},
		"replace elsewhere": {Join: &JoinRequest{Store: f.nextStore(), Addresses: addressesAt(4), Replaces: 3}},
		"replace and move":  moved,
		"remove":            {Remove: ids(3)},
		"remove the leader": {Remove: ids(f.leader().id())},
		"move":              {Set: &SetRequest{Node: 3, Addresses: addressesAt(4)}},
	} {
		if _, err := f.request(r); !errors.Is(err, consensus.ErrFixedPlaces) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := f.ask(func(n *Node) (Progress, error) { return n.Replace(3, f.nextStore(), true) }); !errors.Is(err, consensus.ErrFixedPlaces) {
		t.Errorf("replace-store: %v", err)
	}
	f.must(MemberRequest{Lead: 3 - f.leader().id()})
}
