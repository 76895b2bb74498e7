package api

import "testing"

func TestNodesAreNamedWithTheirHostsIfThoseDiffer(t *testing.T) {
	for want, members := range map[string][]Member{
		"nodes 1 (a.example) and 2 (2001:db8::2)": {{Node: 1, Peer: "a.example:1", Client: "front.example:1"}, {Node: 2, Peer: "[2001:db8::2]:1"}},
		"nodes 1 (a.example) and 2":               {{Node: 1, Client: "a.example:1"}, {Node: 3, Client: "c.example:1"}},
		"nodes 1 and 2":                           {{Node: 1, Peer: "127.0.0.1:1"}, {Node: 2, Peer: "127.0.0.1:2"}},
	} {
		s := Status{Members: members}
		if got := s.NameNodes(1, 2); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
