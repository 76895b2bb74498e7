package memberlist

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ticketing/consensus"
)

var threeMembers = []string{
	"1=127.0.0.1:7001,127.0.0.1:7101,http=127.0.0.1:7201,tls=127.0.0.1:7301,wire3=127.0.0.1:7401",
	"2=127.0.0.1:7002,127.0.0.1:7102,http=127.0.0.1:7202,tls=127.0.0.1:7302,wire3=127.0.0.1:7402",
	"3=db-3.example.net:7003,127.0.0.1:7103,tls=db-3.example.net:7303,wire3=db-3.example.net:7403",
}

func TestAStoreKeepsItsMembership(t *testing.T) {
	for _, join := range []bool{false, true} {
		m, err := New("blue", 2, join, threeMembers)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Decode(m.Identity())
		if err != nil {
			t.Fatal(err)
		}
		if got.Join != join || got.Self != 2 || got.list() != strings.Join(threeMembers, "\n")+"\n" {
			t.Errorf("got %+v", got)
		}
	}
}

// All members must have been given the same list, in whatever order.
func TestTheHashDistinguishesMemberLists(t *testing.T) {
	hash := func(cluster string, self int, join bool, members ...string) [32]byte {
		m, err := New(cluster, self, join, members)
		if err != nil {
			t.Fatal(err)
		}
		return m.Hash()
	}
	first := hash("blue", 1, false, threeMembers...)
	if hash("blue", 3, true, threeMembers[2], threeMembers[0], threeMembers[1]) != first {
		t.Error("who it is, its order, and whether it joins made a difference")
	}
	if hash("green", 1, false, threeMembers...) == first {
		t.Error("another cluster has the same hash")
	}
	if hash("blue", 1, false, threeMembers[0], threeMembers[1], "3=127.0.0.1:7004,127.0.0.1:7103") == first {
		t.Error("another list has the same hash")
	}
}

func TestAStoreKeepsEachKindOfList(t *testing.T) {
	founder, err := New("blue", 3, false, threeMembers)
	if err != nil {
		t.Fatal(err)
	}
	first := NewSole("blue", consensus.StoreID{1}, founder.Own().Addresses)
	grown := first.First()
	grown.Slot = 9
	grown.Members = append(grown.Members, consensus.Member{Node: 4, Store: consensus.StoreID{4}, Addresses: founder.Members[0].Addresses})
	joiner, err := FromList("blue", first.Hash(), 4, grown)
	if err != nil {
		t.Fatal(err)
	}
	recovered := founder.Successor(founder.Own().Addresses)
	recovered.GrantAfter, recovered.TokenFloor = time.Minute, 1<<60

	for name, m := range map[string]*List{"first": first, "joiner": joiner, "recovered": recovered} {
		fs := vfs.NewMem()
		if err := m.CreateStore(fs, "/store"); err != nil {
			t.Fatal(err)
		}
		if got, err := Read(fs, "/store", "blue"); err != nil || !reflect.DeepEqual(got, m) || got.Own().Store != m.Store {
			t.Errorf("%s: got %+v, %v; want %+v", name, got, err, m)
		}
	}
	if joiner.Hash() != first.Hash() || recovered.Hash() != founder.Hash() || first.Hash() == founder.Hash() {
		t.Error("a hash is not that of the cluster's first list")
	}
	again := recovered.Successor(founder.Own().Addresses)
	if again.Generation != 2 || again.ID == recovered.ID || again.Store == recovered.Store || again.Self != 3 {
		t.Errorf("the successor of %+v is %+v", recovered, again)
	}
}

// The bytes of the list itself are pinned in package consensus.
func TestTheIdentityOfStoreFormat2IsUnchanged(t *testing.T) {
	founder, err := New("blue", 3, false, threeMembers)
	if err != nil {
		t.Fatal(err)
	}
	m := founder.Successor(founder.Own().Addresses)
	m.GrantAfter, m.TokenFloor = 1, 2
	id := m.Identity()
	const hash = "f347f2c84e900b3a2c0f51b5cb9cca64ff3aab3a007c21149c9f799d43d7738b"
	want := fmt.Sprintf("2 %s%016x%016x%x", hash, 1, 2, consensus.AppendMemberList(nil, m.First()))
	if got := fmt.Sprintf("%d %x", id.Format, id.Members); got != want {
		t.Errorf("the format and the list are\n%s, want\n%s", got, want)
	}
}
