package consensus

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const goldenLists = "testdata/lists.golden"

// sampleList has every field set, and gaps between its numbers.
func sampleList(slot Slot) MemberList {
	return MemberList{Cluster: ClusterID{1, 2}, Generation: 3, Slot: slot, Members: []Member{
		{Node: 2, Store: StoreID{1}, Voter: true, Addresses: Addresses{"c:1", "p:2", "h:3", "t:4", "w:5"}},
		{Node: 7, Store: StoreID{7}, Replacing: true, Addresses: Addresses{Peer: "q:2"}},
	}}
}

func sampleHelloWithList() Hello {
	h := sampleHello()
	h.Newest, h.Applied, h.Done, h.KnownProcesses[6] = sampleList(30).Pack(), 20, 10, 11
	return h
}

func sampleMembershipWithList() MembershipRecord {
	r := sampleMembership()
	r.List, r.Newest, r.Done, r.Retired = sampleList(20), sampleList(30), 10, Superseded
	r.SeenStores[6], r.LastSeen[6] = StoreID{7}, LastSeen{1, 2, Ballot{3, 7}, 4}
	return r
}

func listEntry(slot Slot, l MemberList) Entry {
	b := Ballot{Round: 9, Node: 2}
	return Entry{Slot: slot, Ballot: b, Origin: b, Kind: KindLeaderStartWithList, Payload: append(AppendMemberList(nil, l), "settings"...)}
}

func acceptOf(e Entry) Message {
	return Message{Type: MsgAccept, Ballot: e.Ballot, Slot: e.Slot - 1, Entries: []Entry{e}}
}

func offerOf(l MemberList) Message {
	return Message{Type: MsgSnapshotOffer, Ballot: Ballot{9, 2}, Meta: SnapshotMeta{Gen: 1, Slot: 40, Chunks: 1, List: l.Pack()}}
}

func samplesWithList() []Message {
	return []Message{acceptOf(listEntry(41, sampleList(41))), offerOf(sampleList(30))}
}

func TestEncodingsWithAListAreUnchanged(t *testing.T) {
	var out strings.Builder
	hello, membership := sampleHelloWithList(), sampleMembershipWithList()
	fmt.Fprintf(&out, "list %x\n", AppendMemberList(nil, sampleList(30)))
	for _, m := range samplesWithList() {
		fmt.Fprintf(&out, "%d %x\n", m.Type, AppendMessage(nil, &m))
	}
	fmt.Fprintf(&out, "hello %x\n", AppendHello(nil, &hello))
	fmt.Fprintf(&out, "membership %x\n", AppendMembership(nil, &membership))
	fmt.Fprintf(&out, "cluster %x\n", clusterOf(membership.Stores))
	fmt.Fprintf(&out, "rejections %q %q\n", removedFromCluster, supersededByRecovery)
	if *rewrite {
		if err := os.WriteFile(goldenLists, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(goldenLists); err != nil || out.String() != string(want) {
		t.Errorf("the bytes have changed, which breaks a cluster of two versions: %v\n%s", err, out.String())
	}
}

func TestListsSurviveTheWireAndTheStore(t *testing.T) {
	for _, m := range samplesWithList() {
		if got, err := DecodeMessage(2, AppendMessage(nil, &m)); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%+v comes back as %+v, %v", m, got, err)
		}
	}
	// A member without a list must be able to name the process of a leader that has joined since.
	introduced := sampleHello()
	introduced.KnownProcesses[5] = 12
	for _, h := range []Hello{sampleHelloWithList(), introduced} {
		if got, err := DecodeHello(AppendHello(nil, &h)); err != nil || got != h {
			t.Errorf("%+v comes back as %+v, %v", h, got, err)
		}
	}
	retired := sampleMembership()
	retired.Retired = Removed
	for _, r := range []MembershipRecord{sampleMembershipWithList(), retired} {
		if got, err := DecodeMembership(AppendMembership(nil, &r)); err != nil || !reflect.DeepEqual(got, r) {
			t.Errorf("%+v comes back as %+v, %v", r, got, err)
		}
	}
}

func TestTheStateMachineSeesNoList(t *testing.T) {
	e := listEntry(41, sampleList(41))
	if kind, payload := e.Plain(); kind != KindLeaderStart || string(payload) != "settings" {
		t.Errorf("it sees kind %d with %q", kind, payload)
	}
	if l, ok := e.List(); !ok || !l.Equal(sampleList(41)) {
		t.Errorf("the list is %+v", l)
	}
}

func TestInvalidListsAreRejected(t *testing.T) {
	whole := AppendMemberList(nil, sampleList(30))
	broken := map[string][]byte{"a byte too many": append(slices.Clone(whole), 0)}
	for n := range whole {
		broken[fmt.Sprint(n, " bytes")] = whole[:n:n]
	}
	for name, spoil := range map[string]func(l *MemberList){
		"no members":        func(l *MemberList) { l.Members = nil },
		"no voter":          func(l *MemberList) { l.Members[0].Voter = false },
		"six voters":        func(l *MemberList) { *l = Founders(6) },
		"node 0":            func(l *MemberList) { l.Members[0].Node = 0 },
		"node 8":            func(l *MemberList) { l.Members[1].Node = 8 },
		"a number twice":    func(l *MemberList) { l.Members[1].Node = 2 },
		"a store twice":     func(l *MemberList) { l.Members[1].Store = StoreID{1} },
		"a replacing voter": func(l *MemberList) { l.Members[1].Voter = true },
		"a long address":    func(l *MemberList) { l.Members[0].TLS = strings.Repeat("a", maxAddressBytes+1) },
	} {
		l := sampleList(30)
		spoil(&l)
		broken[name] = AppendMemberList(nil, l)
	}
	for name, b := range broken {
		if got, err := DecodeMemberList(b); err == nil {
			t.Errorf("%s: decodes to %+v", name, got)
		}
	}
}

func TestListsThatDoNotFitTheirPlaceAreRejected(t *testing.T) {
	storeless := sampleList(41)
	storeless.Members[1].Store = StoreID{}
	for name, m := range map[string]Message{
		"in another slot":      acceptOf(listEntry(41, sampleList(40))),
		"without a store":      acceptOf(listEntry(41, storeless)),
		"after its snapshot":   offerOf(sampleList(41)),
		"not from the log":     offerOf(sampleList(0)),
		"with a broken member": offerOf(MemberList{Slot: 1, Members: []Member{{}}}),
	} {
		if got, err := DecodeMessage(2, AppendMessage(nil, &m)); err == nil {
			t.Errorf("a list %s decodes to %+v", name, got)
		}
	}
	h := sampleHelloWithList()
	h.Done = 31
	if _, err := DecodeHello(AppendHello(nil, &h)); err == nil {
		t.Error("a hello decodes that calls a later list done than its newest")
	}
}

func TestTheLongestListsFitARecord(t *testing.T) {
	long := strings.Repeat("a", maxAddressBytes)
	l := Founders(MaxMembers)
	for i := range l.Members {
		l.Members[i].Voter, l.Members[i].Addresses = i < MaxVoters, Addresses{long, long, long, long, long}
	}
	r := MembershipRecord{State: MemberVoter, List: l, Newest: l, History: ProcessHistory{processHistoryLen - 1: 1}}
	b := AppendMembership(nil, &r)
	if _, err := DecodeMembership(b); err != nil || len(b) > MaxMembershipRecord {
		t.Errorf("%d bytes, %v", len(b), err)
	}
}

func FuzzDecodeMemberList(f *testing.F) {
	f.Add(AppendMemberList(nil, sampleList(30)))
	f.Fuzz(func(t *testing.T, b []byte) {
		l, err := DecodeMemberList(b)
		if again := AppendMemberList(nil, l); err == nil && !bytes.Equal(again, b) {
			t.Errorf("%x decodes to %+v, which encodes to %x", b, l, again)
		}
	})
}
