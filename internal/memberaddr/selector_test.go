package memberaddr

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/consensus"
)

func TestASelectorFindsOneMemberOrNone(t *testing.T) {
	members := map[int]Addresses{
		1:                    {Client: "a.example:1", Peer: "192.0.2.1:2", HTTP: "a.example:3"},
		2:                    {Client: "shared:1", Peer: "shared:2"},
		3:                    {Client: "shared:3", Peer: "shared:4"},
		consensus.MaxMembers: {Client: "[2001:db8::1]:1", Peer: "[2001:db8::1]:2"},
	}
	for want, texts := range map[string][]string{
		"found 1":                {"1", "a.example", "A.Example.", "a.example:3", "192.0.2.1"},
		"found 3":                {"shared:4", "shared:3,shared:4"},
		"found 5":                {"5"},
		"found 7":                {"7", "2001:db8:0::1", "[2001:db8::1]", "[2001:db8::1]:2"},
		"found 0":                {"a", "a.example:2", "192.0.2.11"},
		"nodes 2 and 3 are both": {"shared"},
		"numbered from 1 to 7":   {"0", "8", "-1"},
		"expected a member's":    {"", "4,5", "192.0.2", "a.example:", "http://a.example"},
	} {
		for _, text := range texts {
			var s Selector
			node, err := 0, s.UnmarshalText([]byte(text))
			if err == nil {
				node, err = s.Find(members)
			}
			got := fmt.Sprint("found ", node)
			if err != nil {
				got = err.Error()
			}
			if !strings.Contains(got, want) {
				t.Errorf("%q: got %q, want %q", text, got, want)
			}
		}
	}
}
