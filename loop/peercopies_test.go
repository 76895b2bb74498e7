package loop

import (
	"net"
	"slices"
	"testing"

	"ticketing/consensus"
	"ticketing/loop/transport"
	"ticketing/proto/peer"
	"ticketing/test/kit/require"
)

// hellos waits until the replica has been given n hellos.
func (ms *memberServer) hellos(t *testing.T, n int) {
	t.Helper()
	require.Eventually(t, "the hellos have arrived", func() bool { met, _ := ms.received(); return len(met) == n })
}

// expectHeard fails unless the replica gets a message that node 2 sends on l.
func (ms *memberServer) expectHeard(t *testing.T, l *line) {
	t.Helper()
	l.say(beatFrame(2, 1))
	require.Eventually(t, "the member is heard", func() bool { _, messages := ms.received(); return len(messages) == 1 })
}

func TestCopiedStoreIsRejectedAndItsMemberStaysConnected(t *testing.T) {
	ms := startMember(t, nil)
	member, second := ms.join(t, identity(2)), ms.join(t, identity(2))
	member.say(helloFrame(2))
	second.say(copyHelloFrame(2))
	ms.hellos(t, 2)
	found := consensus.Copy{Node: 2, Process: copyProcess}
	ms.want(func(f *fakeMember) { f.copies = []consensus.Copy{found} })
	if f := second.next(); f.Type != peer.TypeRejected || string(f.Body) != found.Error() {
		t.Errorf("the copy got a frame of type %d: %q", f.Type, f.Body)
	}
	ms.expectHeard(t, member)
}

func TestCopiedStoreThatKeepsDiallingDoesNotPushOutItsMember(t *testing.T) {
	ms := startMember(t, nil)
	member := ms.join(t, identity(2))
	member.say(helloFrame(2))
	ms.hellos(t, 1)
	var copies []*line
	for i := range transport.IncomingMax {
		copies = append(copies, ms.join(t, identity(2)))
		copies[i].say(copyHelloFrame(2))
		ms.hellos(t, 2+i)
	}
	if f := copies[0].next(); f.Type != 0 {
		t.Errorf("the oldest connection of the copy got %+v", f)
	}
	ms.expectHeard(t, member)
}

func TestCopiedStoreDoesNotHideItsMembersDisconnect(t *testing.T) {
	ms := startMember(t, nil)
	member := ms.join(t, identity(2))
	member.say(helloFrame(2))
	ms.join(t, identity(2)).say(copyHelloFrame(2))
	ms.hellos(t, 2)
	member.Close()
	require.Eventually(t, "node 2 is lost", func() bool {
		return look(ms.fake.fakeSequencer, func() bool { return slices.Equal(ms.fake.lost, []consensus.NodeID{2}) })
	})
}

func TestTheReplicaLearnsWhyItWasRejected(t *testing.T) {
	ms := startMember(t, longBackOff)
	l := ms.accept(t, 3)
	l.hello()
	l.say(peer.AppendRejected(nil, "stale"))
	require.Eventually(t, "the replica is told", func() bool {
		return look(ms.fake.fakeSequencer, func() bool { return slices.Equal(ms.fake.rejections, []string{"3: stale"}) })
	})
}

// A member's name may not resolve to its new address yet.
func TestAMemberThatHasMovedIsDialledWhereItConnectsFrom(t *testing.T) {
	ms := startMember(t, func(cfg *Config) {
		longBackOff(cfg)
		two := &cfg.Sequencer.(*fakeMember).contacts[0]
		_, port, _ := net.SplitHostPort(two.Peer)
		two.Peer = net.JoinHostPort("no such name", port) // refused without asking any DNS server
	})
	ms.join(t, identity(2)).say(helloFrame(2))
	ms.accept(t, 2).hello()
	var got []string
	if err := ms.Do(t.Context(), func() {
		for _, link := range ms.Links() {
			got = append(got, link.Fallback)
		}
	}); err != nil {
		t.Fatal(err)
	}
	if want := []string{"", ms.others[0].Addr().String(), "", "", "", "", ""}; !slices.Equal(got, want) {
		t.Errorf("the fallbacks are %q, want %q", got, want)
	}
}
