package memberlist

import (
	"encoding/base64"
	"reflect"
	"regexp"
	"testing"

	"ticketing/storage"
	"ticketing/test/fuzzseed"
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
		again, err := Decode(storage.Identity{Cluster: "c", Node: 3, Members: list.encode()})
		if !reflect.DeepEqual(again, list) || list.Own().Node != 3 {
			t.Errorf("%q is %+v, and comes back as %+v, %v", text, list, again, err)
		}
	})
}
