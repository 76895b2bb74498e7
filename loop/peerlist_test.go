package loop

import (
	"net"
	"slices"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/node"
	"ticketing/proto/peer"
	"ticketing/test/kit/require"
)

// listen returns a port for a member that the test plays.
func listen(t *testing.T) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln
}

func contact(n consensus.NodeID, ln net.Listener) consensus.Member {
	return consensus.Member{Node: n, Store: identity(n).Store, Voter: true, Addresses: consensus.Addresses{Peer: ln.Addr().String()}}
}

// setContacts makes these the fake's contacts.
func (ms *memberServer) setContacts(contacts ...consensus.Member) {
	ms.want(func(f *fakeMember) { f.contacts, f.contactsChanged = contacts, true })
}

func (l *line) wantEnd() {
	l.t.Helper()
	if f := l.next(); f.Type != 0 {
		l.t.Fatalf("got a frame of type %d instead of the end", f.Type)
	}
}

func TestANewMemberIsDialledAndARemovedOneIsHungUpOn(t *testing.T) {
	const roundTrips3, roundTrips7 = `ticketd_peer_round_trip_seconds_count{peer="3"}`, `ticketd_peer_round_trip_seconds_count{peer="7"}`
	ms, seventh := startMember(t, nil), listen(t)
	two, three, fromThree := ms.accept(t, 2), ms.accept(t, 3), ms.join(t, identity(3))
	two.hello()
	three.hello()
	fromThree.say(helloFrame(3))
	require.Eventually(t, "node 3 is met", func() bool { met, _ := ms.received(); return len(met) == 1 })
	if ms.metric(roundTrips3) != "0" {
		t.Fatal("node 3 has no histogram")
	}

	ms.want(func(f *fakeMember) {
		f.contacts, f.contactsChanged = []consensus.Member{contact(2, ms.others[0]), contact(7, seventh)}, true
		f.sends = []consensus.Send{{To: 3, Message: beat(1, 5)}}
	})
	three.message() // the last one still arrives
	three.wantEnd()
	fromThree.wantEnd()
	seven := acceptAs(t, seventh, identity(7))
	seven.hello()
	ms.want(func(f *fakeMember) {
		f.sends = []consensus.Send{{To: 2, Message: beat(1, 6)}, {To: 3, Message: beat(1, 6)}, {To: 7, Message: beat(1, 6)}}
	})
	two.message() // on the connection that it had
	seven.message()
	got := []string{ms.metric("ticketd_peers_connected"), ms.metric(roundTrips3), ms.metric(roundTrips7)}
	if want := []string{"2", "", "0"}; !slices.Equal(got, want) {
		t.Errorf("connected members and the histograms of nodes 3 and 7: %q, want %q", got, want)
	}
	if _, err := ms.DialGateway(t.Context(), 3); err == nil {
		t.Error("there is a tunnel to a removed member")
	}
}

func TestAMovedMemberIsDialledAtItsNewAddressAtOnce(t *testing.T) {
	ms, moved := startMember(t, longBackOff), listen(t)
	old := ms.accept(t, 2)
	old.hello()
	ms.setContacts(contact(2, moved))
	old.wantEnd()
	acceptAs(t, moved, identity(2)).hello()
	want := []node.Dialled{{Address: ms.others[0].Addr().String()}, {Address: moved.Addr().String()}}
	if got := look(ms.fake.fakeSequencer, func() []node.Dialled { return ms.fake.dialled }); !slices.Equal(got, want) {
		t.Errorf("the replica was told of %+v, want %+v", got, want)
	}
}

func TestANumberThatGoesToAnotherStoreEndsTheOldConnections(t *testing.T) {
	ms := startMember(t, longBackOff)
	out, in := ms.accept(t, 2), ms.join(t, identity(2))
	out.hello()
	in.say(helloFrame(2))
	require.Eventually(t, "node 2 is met", func() bool { met, _ := ms.received(); return len(met) == 1 })
	successor, who := contact(2, ms.others[0]), identity(2)
	successor.Store[1], who.Store[1] = 1, 1
	ms.setContacts(successor)
	out.wantEnd()
	in.wantEnd()
	acceptAs(t, ms.others[0], who).hello()
}

// A member that lags behind must get to know a leader that has joined since.
func TestTheHelloOfAnUnlistedMemberReachesTheReplica(t *testing.T) {
	ms := startMember(t, func(cfg *Config) { cfg.Sequencer.(*fakeMember).contacts = nil })
	l := ms.join(t, identity(2))
	answer := consensus.Message{Type: consensus.MsgHeartbeatResponse, Ballot: consensus.Ballot{Round: 1, Node: 1}}
	l.say(helloFrame(2), peer.AppendMessage(nil, &answer))
	require.Eventually(t, "it is heard", func() bool { met, m := ms.received(); return len(met) == 1 && len(m) == 1 })
	ms.setContacts(contact(2, ms.others[0]))
	ms.accept(t, 2).hello()
	l.say(beatFrame(2, 1))
	require.Eventually(t, "its connection has lasted", func() bool { _, m := ms.received(); return len(m) == 2 })
}

// choicesForTwo has node 2 dialled at these addresses, and the others at their listed ones.
func choicesForTwo(addresses ...string) func(consensus.Member) []string {
	return func(m consensus.Member) []string {
		if m.Node == 2 {
			return addresses
		}
		return []string{m.Peer}
	}
}

func TestAMemberWithTwoAddressesIsDialledAtEachInTurn(t *testing.T) {
	first, second := listen(t), listen(t)
	startMember(t, func(cfg *Config) { cfg.Transport.Peers = choicesForTwo(first.Addr().String(), second.Addr().String()) })
	hangUpOn := func(ln net.Listener) {
		_ = ln.(*net.TCPListener).SetDeadline(time.Now().Add(patience))
		nc, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		nc.Close()
	}
	hangUpOn(first)
	found := acceptAs(t, second, identity(2))
	found.hello()
	found.Close()
	hangUpOn(second) // the address that has worked gets the next attempt
	acceptAs(t, first, identity(2)).hello()
}

func TestAnOverrideIsDialledInsteadOfTheListedAddress(t *testing.T) {
	elsewhere := listen(t)
	startMember(t, func(cfg *Config) { cfg.Transport.Peers = choicesForTwo(elsewhere.Addr().String()) })
	acceptAs(t, elsewhere, identity(2)).hello()
}

func TestAMemberThatIsReachedButNeverConnectsIsSilent(t *testing.T) {
	ms := startMember(t, nil)
	silent := func() (addresses []string) {
		if err := ms.Do(t.Context(), func() { addresses = ms.SilentMembers() }); err != nil {
			t.Fatal(err)
		}
		return addresses
	}
	ms.accept(t, 2).hello()
	if got := silent(); !slices.Equal(got, []string{ms.others[0].Addr().String()}) {
		t.Errorf("silent: %q", got)
	}
	ms.join(t, identity(2))
	require.Eventually(t, "nobody is silent", func() bool { return silent() == nil })
}
