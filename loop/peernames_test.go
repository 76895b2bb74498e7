package loop

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"

	"ticketing/internal/dial"
	"ticketing/proto/peer"
	"ticketing/test/kit/require"
)

// startWithOldAddress starts a member that lists node 2 by a name, and has once found that name at 127.0.0.2. Node 2
// itself listens at 127.0.0.1. All further lookups go to lookup. old is the listener at the old address.
func startWithOldAddress(t *testing.T, lookup dial.Lookup) (ms *memberServer, old net.Listener) {
	var asked atomic.Bool
	names := dial.NewNamesWith(func(ctx context.Context, host string) ([]string, error) {
		if !asked.Swap(true) {
			return []string{"127.0.0.2"}, nil
		}
		return lookup(ctx, host)
	}, slog.New(slog.DiscardHandler))
	require.Value(names.Lookup(t.Context(), "two.test"))
	ms = startMember(t, func(cfg *Config) {
		longBackOff(cfg)
		two := &cfg.Sequencer.(*fakeMember).contacts[0]
		_, port, _ := net.SplitHostPort(two.Peer)
		two.Peer = "two.test:" + port
		old = require.Value(net.Listen("tcp", "127.0.0.2:"+port))
		t.Cleanup(func() { old.Close() })
		cfg.Transport.Names = names
	})
	return ms, old
}

func nameServerDown(context.Context, string) ([]string, error) {
	return nil, errors.New("the name server is down")
}

func TestAMemberIsDialledAtItsLastAddressWhileLookupsFail(t *testing.T) {
	_, old := startWithOldAddress(t, nameServerDown)
	acceptAs(t, old, identity(2)).hello()
}

func TestAStrangerAtTheLastAddressLeadsToTheFallback(t *testing.T) {
	ms, old := startWithOldAddress(t, nameServerDown)
	ms.join(t, identity(2)).say(helloFrame(2))
	ms.hellos(t, 1)
	stranger := newLine(t, require.Value(old.Accept()))
	if _, err := peer.ServerHandshake(stranger.Conn, identity(3)); err == nil {
		t.Fatal("node 3 has passed for node 2")
	}
	ms.accept(t, 2).hello()
}

// Neither the limit of a handshake nor the pause between two dials ends within this test.
func TestASlowAnswerThatANameHasMovedIsFollowedAtOnce(t *testing.T) {
	for name, oldAddressHangsUp := range map[string]bool{"the old address is silent": false, "the old address hangs up": true} {
		t.Run(name, func(t *testing.T) {
			answer := make(chan struct{})
			ms, old := startWithOldAddress(t, func(context.Context, string) ([]string, error) {
				<-answer
				return []string{"127.0.0.1"}, nil
			})
			dialled := newLine(t, require.Value(old.Accept()))
			if oldAddressHangsUp {
				dialled.Close()
				require.Eventually(t, "the dial has failed", func() bool {
					var failure string
					require.NoError(t, ms.Do(t.Context(), func() { failure = ms.Links()[1].DialError }))
					return failure != ""
				})
			}
			close(answer)
			ms.accept(t, 2).hello()
		})
	}
}
