package transport

import (
	"net"
	"testing"
	"time"

	"ticketing/consensus"
)

func TestFallbackIsWhereTheMemberConnectsFrom(t *testing.T) {
	from := func(host string, process uint64) *Incoming {
		return &Incoming{remote: host + ":4000", hello: consensus.Hello{Node: 2, Self: consensus.LastSeen{Process: process}}}
	}
	const olderCopy, newerCopy = 8, 9
	rejected := from("192.0.2.3", 3)
	rejected.rejected = true
	for name, c := range map[string]struct {
		address string
		in      []*Incoming
		want    string
	}{
		"a name":                {"n2:7", []*Incoming{from("192.0.2.1", 1)}, "192.0.2.1:7"},
		"the newest":            {"n2:7", []*Incoming{from("192.0.2.1", 1), from("[2001:db8::2]", 2)}, "[2001:db8::2]:7"},
		"no connection":         {"n2:7", nil, ""},
		"no hello yet":          {"n2:7", []*Incoming{{remote: "192.0.2.1:4000"}}, ""},
		"not a rejected one":    {"n2:7", []*Incoming{from("192.0.2.1", 1), rejected}, "192.0.2.1:7"},
		"not a known copy":      {"n2:7", []*Incoming{from("192.0.2.9", newerCopy)}, ""},
		"nor an older copy":     {"n2:7", []*Incoming{from("192.0.2.8", olderCopy)}, ""},
		"a listed IPv4 address": {"192.0.2.2:7", []*Incoming{from("192.0.2.1", 1)}, ""},
		"a listed IPv6 address": {"[2001:db8::2]:7", []*Incoming{from("192.0.2.1", 1)}, ""},
	} {
		m, r := new(member), &route{address: c.address}
		m.route.Store(r)
		m.turnAway(consensus.Copy{Node: 2, Process: olderCopy})
		for range 100 { // it keeps dialling
			m.turnAway(consensus.Copy{Node: 2, Process: newerCopy})
		}
		m.in = c.in
		m.updateFallback()
		if got, _ := r.fallback.Load().(string); got != c.want {
			t.Errorf("%s: the fallback is %q, want %q", name, got, c.want)
		}
	}
}

func TestFallbackNeverDialsAnotherMember(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	lastSeen := ln.Addr().String()
	r := &route{address: "undialable"}
	r.fallback.Store(lastSeen)
	for other, want := range map[string]bool{"elsewhere": true, lastSeen: false} {
		tr := &Transport{limits: Limits{Handshake: time.Minute}}
		for i := range tr.members {
			tr.members[i] = new(member)
		}
		tr.members[2].route.Store(&route{address: other})
		nc, _, err := tr.dialMember(t.Context(), r)
		if err == nil {
			nc.Close()
		}
		if got := err == nil; got != want {
			t.Errorf("with another member at %s: fell back = %v, want %v", other, got, want)
		}
	}
}
