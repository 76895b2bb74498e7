//go:build !portable

package transport

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"ticketing/consensus"
	"ticketing/jepsen/testbed"
	"ticketing/loop/internal/socket"
	"ticketing/node"
	"ticketing/proto/peer"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestOnlyNearbyMembersReplaceBBR(t *testing.T) {
	need.Slow(t)
	need.Capability(t, testbed.Missing("netns"))
	if _, err := os.Stat("/dev/net/tun"); err != nil {
		need.Capability(t, "the device /dev/net/tun")
	}
	const leader, nearby, distant = 1, 2, 3
	for machines, wantNearby := range map[string]string{"bbr": "reno", "cubic": "cubic"} {
		t.Run(machines, func(t *testing.T) {
			c := require.Value(testbed.New(testbed.Options{Program: cluster.Build(t, "ticketing/cmd/ticketd"), Dir: t.TempDir(), Nodes: 3, Netns: true}))
			t.Cleanup(func() { require.NoError(t, c.Close()) })
			for _, n := range c.Numbers() {
				setCongestionControl(t, c.Host(n), machines)
			}
			require.NoError(t, c.Delay(leader, distant, 20*time.Millisecond))
			require.NoError(t, c.StartAll())

			for follower, algorithm := range map[int]string{nearby: wantNearby, distant: machines} {
				const ends = 2 * 3 // of the connection that each member has dialled, and of a tunnel
				want := slices.Repeat([]string{algorithm}, ends)
				var got []string
				defer func() { t.Logf("the sockets between members %d and %d have %q", leader, follower, got) }()
				require.Eventually(t, fmt.Sprintf("the sockets have %q", want), func() bool {
					require.NoError(t, c.Lead(t.Context(), leader))
					code, _, _ := c.AdminPost(t.Context(), follower, "/acquire?lease=1s&key=through-a-tunnel")
					got = append(congestionControls(t, c.Host(leader), c.Host(follower)), congestionControls(t, c.Host(follower), c.Host(leader))...)
					return code == http.StatusOK && slices.Equal(got, want)
				})
			}
		})
	}
}

func TestBBRReturnsWhileASnapshotIsSent(t *testing.T) {
	chunk, ping := consensus.Message{Type: consensus.MsgChunk, Data: []byte("locks")}, consensus.Ping(1)
	for machines, usual := range map[string]string{"bbr": "reno", "cubic": "cubic"} {
		t.Run(machines, func(t *testing.T) {
			var now consensus.MonotonicTime
			tr, nc := connectedTransport(t, machines, func() consensus.MonotonicTime { return now })
			for i, step := range []struct {
				after   time.Duration
				message consensus.Message
				want    string
			}{
				{0, ping, usual},
				{0, chunk, machines},
				{snapshotPause - 1, chunk, machines},
				{snapshotPause - 1, ping, machines},
				{1, ping, usual},
				{time.Hour, chunk, machines},
				{snapshotPause, ping, usual},
			} {
				now += consensus.MonotonicTime(step.after)
				tr.Send(&node.Output{Sends: []consensus.Send{{To: 2, Message: step.message}}})
				if got, _ := socket.CongestionOf(nc); got != step.want {
					t.Errorf("after step %d the socket has %s, want %s", i, got, step.want)
				}
			}
		})
	}
}

func TestAConnectionThatHasKeptBBRIsCheckedAgain(t *testing.T) {
	var now consensus.MonotonicTime
	tr, nc := connectedTransport(t, "reno", func() consensus.MonotonicTime { return now })
	tr.Send(new(node.Output)) // it finds nothing to replace, as after a slow handshake
	chooseAlgorithm(t, nc, "bbr")
	now += consensus.MonotonicTime(congestionReview)
	tr.Send(new(node.Output))
	if got, _ := socket.CongestionOf(nc); got != "reno" {
		t.Errorf("the socket has %s", got)
	}
}

func chooseAlgorithm(t *testing.T, nc net.Conn, algorithm string) {
	socket.SetCongestion(nc, algorithm)
	if got, _ := socket.CongestionOf(nc); got != algorithm {
		need.Capability(t, "the right to choose "+algorithm)
	}
}

// connectedTransport is that of node 1, with a connection to node 2 that has begun with the algorithm.
func connectedTransport(t *testing.T, algorithm string, clock func() consensus.MonotonicTime) (*Transport, net.Conn) {
	log := slog.New(slog.DiscardHandler)
	ln := require.Value(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { ln.Close() })
	go socket.Accept(ln, log, func(nc net.Conn) {
		defer nc.Close()
		_, _ = peer.ServerHandshake(nc, peer.Identity{Cluster: "c", Node: 2, Store: consensus.StoreID{2}})
		_, _ = io.Copy(io.Discard, nc)
	})
	nc := require.Value(net.Dial("tcp", ln.Addr().String()))
	t.Cleanup(func() { nc.Close() })
	chooseAlgorithm(t, nc, algorithm)
	tr := &Transport{
		cfg: new(Config), limits: DefaultLimits(), metrics: newPeerMetrics(metrics.NewSet()),
		driver: Driver{Clock: clock}, leader: leaderLog{log: log, clock: clock},
	}
	for i := range tr.members {
		tr.members[i] = new(member)
	}
	self := peer.Identity{Cluster: "c", Node: 1, Store: consensus.StoreID{1}}
	tr.members[1].out = require.Value(tr.greet(t.Context(), nc, &route{to: 2}, ln.Addr().String(), self))
	return tr, nc
}

// setCongestionControl changes the default route, because a namespace's sysctl takes only what the host allows.
func setCongestionControl(t *testing.T, h cluster.Host, algorithm string) {
	route := strings.Fields(runOn(t, h, "ip", "route", "show", "default"))
	err := h.Enter(func() error {
		_, err := cluster.Run("ip", slices.Concat([]string{"route", "change"}, route, []string{"congctl", algorithm})...)
		return err
	})
	if err != nil && strings.Contains(err.Error(), "Unknown tcp congestion algorithm") {
		need.Capability(t, "a kernel with "+algorithm)
	}
	require.NoError(t, err)
}

// congestionControls returns the algorithm of each socket on h that is connected to other.
func congestionControls(t *testing.T, h, other cluster.Host) (algorithms []string) {
	sockets := runOn(t, h, "ss", "--tcp", "--info", "--numeric", "state", "established", "dst", other.IP())
	for _, details := range regexp.MustCompile(`\n\t *(\w+) `).FindAllStringSubmatch(sockets, -1) {
		algorithms = append(algorithms, details[1])
	}
	return algorithms
}

func runOn(t *testing.T, h cluster.Host, program string, args ...string) (output string) {
	t.Helper()
	require.NoError(t, h.Enter(func() (err error) {
		output, err = cluster.Run(program, args...)
		return err
	}))
	return output
}
