package transport

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/consensus"
	"ticketing/loop/internal/socket"
	"ticketing/node"
	"ticketing/proto/peer"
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
	go socket.Accept(ln, slog.New(slog.DiscardHandler), func(nc net.Conn) {
		defer nc.Close()
		_, _ = peer.ServerHandshake(nc, peer.Identity{Cluster: "c", Node: 2, Store: consensus.StoreID{2}})
	})
	lastSeen := ln.Addr().String()
	r := &route{to: 2, address: "undialable"}
	r.fallback.Store(lastSeen)
	for other, want := range map[string]bool{"elsewhere": true, lastSeen: false} {
		tr := &Transport{cfg: new(Config), limits: Limits{Handshake: time.Minute}}
		for i := range tr.members {
			tr.members[i] = new(member)
		}
		tr.members[2].route.Store(&route{address: other})
		o, err := tr.dialMember(t.Context(), r, peer.Identity{Cluster: "c", Node: 1, Store: consensus.StoreID{1}})
		if err == nil {
			o.socket.Close()
		}
		if got := err == nil; got != want {
			t.Errorf("with another member at %s: fell back = %v, want %v", other, got, want)
		}
	}
}

// dialRecorder is a Sequencer that only learns of connections.
type dialRecorder struct {
	Sequencer
	dialled []node.Dialled
}

func (d *dialRecorder) PeerConnected(_ consensus.NodeID, at node.Dialled) {
	d.dialled = append(d.dialled, at)
}

func TestFallbackEndsOnceTheNameLeadsToIt(t *testing.T) {
	const listed, fallback = "n2:7", "192.0.2.2:7"
	for name, c := range map[string]struct {
		answers        [][]string // of successive lookups; later ones fail
		replaced, ends bool
	}{
		"published late":        {answers: [][]string{nil, {"192.0.2.9"}, {"192.0.2.9", "192.0.2.2"}}, ends: true},
		"never published":       {},
		"leads elsewhere":       {answers: [][]string{{"192.0.2.9"}}},
		"an earlier connection": {answers: [][]string{{"192.0.2.2"}}, replaced: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			replica, o := new(dialRecorder), &outgoing{address: fallback}
			tr := &Transport{limits: DefaultLimits(), driver: Driver{Sequencer: replica, Call: func(f func()) { f() }, Drive: func() {}}}
			m := &member{out: o}
			if c.replaced {
				m.out = &outgoing{address: fallback}
			}
			lookup := func(context.Context, string) (ips []string, err error) {
				if len(c.answers) == 0 {
					return nil, errors.New("no such host")
				}
				ips, c.answers = c.answers[0], c.answers[1:]
				return ips, nil
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			tr.endFallback(ctx, lookup, m, &route{address: listed}, o)
			var want []node.Dialled
			if c.ends {
				want = []node.Dialled{{Address: listed}}
			}
			if !slices.Equal(replica.dialled, want) || (m.out.address == listed) != c.ends {
				t.Errorf("%s: the replica was told %v, and the connection counts as one to %s", name, replica.dialled, m.out.address)
			}
		})
	}
}
