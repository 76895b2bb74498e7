package main

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/internal/api"
	"ticketing/proto"
	"ticketing/server"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

// refusingRelays is steadyLeader with a flag under which no client is relayed.
func refusingRelays(node int, cfg *server.Config) {
	steadyLeader(node, cfg)
	cfg.ReleaseOnDisconnect = true
}

// stageWithLeaderOne has node 1 lead. A client is connected to it, because it would otherwise make way.
func stageWithLeaderOne(t *testing.T, change func(int, *server.Config)) *stage {
	s := stageCluster(t, change)
	s.awaitFormed()
	s.lead(1)
	s.keepBusy(1)
	return s
}

// cutOffClient runs on 127.0.0.9, and its dials to node 1 get no answer.
func (s *stage) cutOffClient() *client.Client {
	c := require.Value(client.New(s.lockAddrs(), client.WithLeaderTimeout(patience),
		client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == s.configs[0].Addresses.Listen {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return dialFrom(9)(ctx, addr)
		})))
	s.t.Cleanup(c.Close)
	return c
}

func TestDoctorMentionsARelayedHostAndSucceeds(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := stageWithLeaderOne(t, steadyLeader)
	require.Value(s.cutOffClient().Acquire(t.Context(), "job"))
	const note = "Clients on …127.0.0.9 have been served through a follower…firewall…know all members"
	s.wantSilence("from cron")
	cmd := ticket(t, nil, append([]string{"doctor", "--settle", patience.String()}, s.flags...)...)
	if shown := onTerminal(t, cmd); !cmd.ProcessState.Success() || !hasPieces(shown, "note: "+note) {
		t.Errorf("on a terminal: %v, and\n%s", cmd.ProcessState, shown)
	}
	code, stdout, stderr := s.ticket("doctor", "--json", "--settle", patience.String())
	if code != 0 || !hasPieces(stdout, `"findings":[],…"notes":[{"check":"relayed_clients","severity":"note"…`+note) {
		t.Errorf("with --json: exit code %d, and\n%s%s", code, stdout, stderr)
	}
	require.Eventually(t, "the verdict OK beside the note", func() bool {
		_, stdout, _ := s.ticket("status")
		return strings.HasPrefix(stdout, "OK") && hasPieces(stdout, note)
	})
}

// Each command is redirected before it asks for a relay, so the follower counts as many redirects as for a host without service.
func TestStatusTellsShortCommandsThroughAFollowerFromAHostWithoutService(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := stageWithLeaderOne(t, steadyLeader)
	follower := s.lockAddrs()[1]
	var status string
	require.Eventually(t, "both hosts to keep being redirected", func() bool {
		if code, _, stderr := s.ticket("acquire", "job", "--lease=50ms", "--wait", patience.String(), "--addr", follower); code != 0 {
			t.Fatal(stderr)
		}
		plain := require.Value(rawclient.Open(require.Value(dialFrom(8)(t.Context(), follower)), ""))
		defer plain.Close()
		require.Value(plain.Ask(proto.AppendAcquire(nil, 0, 1, 1, []byte("job"))))
		_, status, _ = s.ticket("status")
		redirected := require.Value(s.servers[1].Status(t.Context())).Redirected
		return strings.Contains(status, "Clients on 127.0.0.8 keep being redirected") &&
			slices.ContainsFunc(redirected, func(r api.Redirected) bool { return r.Host == "127.0.0.1" })
	})
	_, status, _ = s.ticket("status")
	if !strings.Contains(status, "Clients on 127.0.0.1 have been served") || strings.Contains(status, "127.0.0.1 keep being redirected") {
		t.Errorf("got:\n%s", status)
	}
}

func TestARefusedRelayIsUnreachableAndPointsToTheLeader(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := stageWithLeaderOne(t, refusingRelays)
	wantFailure(t, &cluster.Server{Addr: s.lockAddrs()[1]}, exit.NotAcquired, exit.ReasonUnreachable,
		"check that --addr leads to all members, and that this machine reaches the leader", "acquire", "--lease=30s", "k", "-n")
}
