package loop

import (
	"errors"
	"os"
	"testing"
	"time"

	"ticketing/loop/transport"
	"ticketing/proto/peer"
	"ticketing/test/kit/require"
)

func TestANonMemberIsRejected(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*peer.Identity)
		want   string
	}{
		"another secret":  {func(id *peer.Identity) { id.Secrets = [][]byte{[]byte("two")} }, "peer authentication failed: wrong cluster secret"},
		"another cluster": {func(id *peer.Identity) { id.Cluster = "red" }, `cluster \"red\"`},
		"this node's id":  {func(id *peer.Identity) { id.Node = 1 }, "both sides claim to be node 1"},
		"no member":       {func(id *peer.Identity) { id.Node = 8 }, "node 8 is not a member"},
	} {
		t.Run(name, func(t *testing.T) {
			ms := startMember(t, nil)
			who := identity(2)
			c.change(&who)
			if _, err := peer.ClientHandshake(newLine(t, ms.reach(t)), who, 1); err == nil {
				t.Error("it is let in")
			}
			require.Eventually(t, "it is logged and counted", func() bool {
				return ms.log.has(c.want) && ms.metric(`ticketd_peer_refusals_total{by="this_node"}`) == "1"
			})
		})
	}
}

func TestSilentPeersDoNotBlockMembers(t *testing.T) {
	ms := startMember(t, func(cfg *Config) { cfg.Limits.Peer.Handshake = time.Hour })
	unauthenticated := []*line{}
	for range 2 * transport.HandshakesMax {
		unauthenticated = append(unauthenticated, newLine(t, ms.reach(t)))
	}
	l := ms.join(t, identity(2))
	l.say(helloFrame(2))
	for _, s := range unauthenticated[:transport.HandshakesMax] {
		if f := s.next(); f.Type != 0 {
			t.Errorf("an unauthenticated peer got %+v", f)
		}
	}
	require.Eventually(t, "the member is met", func() bool { met, _ := ms.received(); return len(met) == 1 })
}

func TestASilentPeerIsClosed(t *testing.T) {
	ms := startMember(t, func(cfg *Config) { cfg.Limits.Peer.Handshake = 10 * time.Millisecond })
	l := newLine(t, ms.reach(t))
	if n, err := l.Read(make([]byte, 1)); n != 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%d bytes, %v", n, err)
	}
	require.Eventually(t, "it is logged", func() bool { return ms.log.has("no hello from peer: i/o timeout") })
}
