package bootstrap

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/memberlist"
	"ticketing/proto/peer"
)

// planOf is the plan of the machine a.
func planOf(t *testing.T, members string) *Plan {
	t.Helper()
	machines, err := ParseMachines(members)
	if err != nil {
		t.Fatal(err)
	}
	return &Plan{Cluster: "prod", Machines: machines, Own: machines[0], Store: consensus.StoreID{99}}
}

func TestSpellingsOfTheList(t *testing.T) {
	for text, want := range map[string]string{
		"c,a,b":                        "a b c",
		" c, a,\r\n b,\n":              "a b c",
		"2001:db8::2,[2001:db8::1]":    "[2001:db8::1] 2001:db8::2",
		"h:3,h:4 h:1,h:2,http=h:5 a,b": "a b h:1,h:2,http=h:5 h:3,h:4",
		" , ":                          "error: empty",
		"a,b,a":                        "error: listed twice",
		"h:1,h:2 h:2,h:3":              "error: listed twice",
		"a:5226,b:5226,c:5226":         "error: unexpected",
		"a,b:5226,c":                   "error: without a port",
		"a;b;c":                        "error: expected a host",
		"a,b,0.0.0.0":                  "error: can't dial",
	} {
		machines, err := ParseMachines(text)
		if complaint, fails := strings.CutPrefix(want, "error: "); fails && !strings.Contains(fmt.Sprint(err), complaint) ||
			!fails && (err != nil || machines.String() != want) {
			t.Errorf("%q gives %q and %v, want %s", text, machines, err, want)
		}
	}
}

func TestAddressNamesOneEntry(t *testing.T) {
	machines := planOf(t, "a b:1,b:2 h:1,h:2 h:3,h:4").Machines
	for address, want := range map[string]string{"A": "a", "b": "b:1,b:2", "h:3,h:4": "h:3,h:4", "h": "", "z": "", "a:5226": ""} {
		if m, err := machines.Find(address); m.Name != want || (err == nil) != (want != "") {
			t.Errorf("%s names %q, %v", address, m.Name, err)
		}
	}
}

func TestAFounderGetsTheStoreOfInitMember(t *testing.T) {
	p := planOf(t, "c,b,a")
	p.Own = p.Machines[1]
	want, _ := memberlist.New("prod", 2, false, []string{"1=a:5225,a:5226,http=a:5280", "2=b:5225,b:5226,http=b:5280", "3=c:5225,c:5226,http=c:5280"})
	agrees := Report{Cluster: "prod", Hash: want.Hash()}
	if d := p.Decide([]Report{agrees, agrees}, nil); !reflect.DeepEqual(d.Found, want) {
		t.Errorf("it decides %+v, want %+v", d, want)
	}
}

func TestDecisions(t *testing.T) {
	empty := func(members string) Report { return Report{Cluster: "prod", Hash: planOf(t, members).Hash()} }
	ahead := func(members string) Report {
		r := empty(members)
		r.List, r.Store, r.Forming = planOf(t, members).founders().First(), consensus.StoreID{'b'}, true
		return r
	}
	// A store's ID is the name of its machine.
	member := func(members string, changes ...func(*Report)) Report {
		r := ahead(members)
		r.Forming, r.List.Cluster = false, consensus.ClusterID{1}
		for i, m := range r.List.Members {
			r.List.Members[i].Store = consensus.StoreID{m.Peer[0]}
		}
		for _, change := range changes {
			change(&r)
		}
		return r
	}
	const abc = "a,b,c"
	var (
		silent   = Report{Err: errors.New("refused")}
		renamed  = func(r *Report) { r.Cluster = "test" }
		forming  = func(r *Report) { r.Forming = true }
		later    = func(r *Report) { r.List.Slot = 7 }
		stray    = func(r *Report) { r.List.Cluster[0] = 2 }
		noID     = func(r *Report) { r.List.Cluster[0] = 0 }
		added    = func(r *Report) { r.List.Members[0].Store, r.List.Members[0].Voter = consensus.StoreID{99}, false }
		fromB    = []peer.Dialler{{Node: 2, Store: consensus.StoreID{'b'}, To: 1}}
		misled   = []peer.Dialler{{Node: 2, Store: consensus.StoreID{'b'}, To: 3}}
		stranger = []peer.Dialler{{Node: 2, Store: consensus.StoreID{'x'}, To: 1, Host: "192.0.2.9"}}
		nobody   []peer.Dialler
	)
	check := func(members string, diallers []peer.Dialler, want string, reports ...Report) {
		t.Helper()
		p := planOf(t, members)
		for i, m := range p.Others() {
			reports[i].Machine = m
		}
		d := p.Decide(reports, diallers)
		got := d.Wait
		if d.Found != nil {
			got = "FOUND"
		} else if j := d.Join; j != nil {
			got = fmt.Sprintf("JOIN as %d, in place: %t, via %v", j.Replaces, j.InPlace, d.Via)
		}
		if !strings.Contains(got, want) {
			t.Errorf("it decides %q, want %q", got, want)
		}
	}
	check(abc, nobody, "FOUND", empty("c,b,a"), empty("b,a,c"))
	check(abc, fromB, "FOUND", ahead(abc), empty(abc))
	check(abc, nobody, "no answer from c:5226 (refused)", empty(abc), silent)
	check(abc, nobody, "c:5226 has another --members", empty(abc), empty("a,c,d"))
	check(abc, nobody, RepairFounder, empty(abc), ahead("a,c,d"))
	check(abc, nobody, "c:5226 has --cluster test", empty(abc), member("c", renamed))
	check("a,b", nobody, "three or five", empty("a,b"))
	check(abc, stranger, "is not in --members. It dials from 192.0.2.9:", ahead(abc), empty(abc))
	check("a", nobody, "three or five")
	const mixed = "a b c:1,c:2,wire3=c:3"
	check(mixed, nobody, "for all members or for none", empty(mixed), empty(mixed))
	check(abc, fromB, RepairFounding, member(abc, forming), ahead(abc))
	check(abc, fromB, "no answer from c", member(abc, forming), silent) // c may be a voter

	check(abc, nobody, "JOIN as 0, in place: false, via [b:5226]", member("b"), silent)
	check(abc, fromB, "dials this machine as alias:5226", member("alias,b,c"), silent)
	check(abc, fromB, "JOIN as 0", member(abc), member("b,c,d", later))
	check(abc, nobody, "JOIN as 0", member(abc, added), silent)
	check(abc, nobody, "two different clusters", member("b"), member("c", stray))
	check(abc, nobody, "two different clusters", member("b"), member("c,d,e", noID))

	check(abc, fromB, "JOIN as 1, in place: true, via [b:5226 c:5226]", member(abc, noID), member(abc, later))
	check(abc, fromB, "JOIN as 1", member(abc), silent)
	for _, diallers := range [][]peer.Dialler{nobody, misled, stranger} {
		check(abc, diallers, "no member has dialled this process", member(abc), member(abc))
	}
	check(abc, fromB, RepairMajority, member(abc), empty(abc))
	check(abc, fromB, "JOIN as 1", member("a,b,c,d,e"), empty(abc))
}
