package memberlist

import (
	"bytes"
	"encoding/base64"
	"reflect"
	"regexp"
	"testing"

	"ticketing/consensus"
	"ticketing/storage"
	"ticketing/test/kit/fuzzseed"
)

// FuzzList: a list that is accepted, from flags or from a store, comes back from a store unchanged.
func FuzzList(f *testing.F) {
	for _, text := range fuzzseed.StoreFiles(f, "STORE") {
		members, err := base64.StdEncoding.DecodeString(string(regexp.MustCompile(`members: (.*)`).FindSubmatch(text)[1]))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(members)
	}
	f.Add([]byte("join\n3=c:1,c:2,tls=c:3\n1=[::1]:1,a:2,wire3=a:4,http=a:3\n2=b:1,b:2\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		list, err := Decode(storage.Identity{Cluster: "c", Node: 3, Members: text})
		if err != nil {
			return
		}
		again, err := Decode(storage.Identity{Cluster: "c", Node: 3, Members: list.Identity().Members})
		if !reflect.DeepEqual(again, list) || list.Own().Node != 3 {
			t.Errorf("%q is %+v, and comes back as %+v, %v", text, list, again, err)
		}
	})
}

// FuzzListedIdentity: an identity in storage.FormatListed that is accepted has its own member, and
// is written again byte for byte.
func FuzzListedIdentity(f *testing.F) {
	at := consensus.Addresses{Client: "a:5225", Peer: "a:5226", HTTP: "a:5280"}
	sole := NewSole("c", consensus.StoreID{1}, at)
	recovered := sole.Successor(at)
	recovered.GrantAfter, recovered.TokenFloor = 1e9, 7
	f.Add(sole.Identity().Members)
	f.Add(recovered.Identity().Members)
	f.Fuzz(func(t *testing.T, data []byte) {
		list, err := Decode(storage.Identity{Format: storage.FormatListed, Cluster: "c", Node: 1, Members: data})
		if err != nil {
			return
		}
		if again := list.Identity(); again.Format != storage.FormatListed || !bytes.Equal(again.Members, data) || list.Own().Node != 1 {
			t.Errorf("%x is %+v, and is written as %+v", data, list, again)
		}
	})
}
