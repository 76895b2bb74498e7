package memberlist

import (
	"strings"
	"testing"

	"ticketing/storage"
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
		got, err := Decode(storage.Identity{Cluster: "blue", Node: 2, Members: m.encode()})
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
