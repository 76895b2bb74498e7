//go:build !portable

package loop

import (
	"net"
	"os"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/require"
)

// The test's own sockets have no options.
func TestOneEndKeepsThePacketsBetweenMembersSmall(t *testing.T) {
	ms := startMember(t, nil)
	ms.accept(t, 2)
	wantSmallPackets(t, 1, ms.others[0].Addr())
	ms.join(t, identity(2))
	wantSmallPackets(t, 1, ms.transport.Addr())
}

// Both ends of a relay's tunnel get the options of a client's socket after the handshake.
func TestTunnelsHaveSmallPackets(t *testing.T) {
	c := startRelayCluster(t, nil)
	c.relayed()
	leader := c.leaderProcess()
	defer require.Value(c.follower().DialGateway(t.Context(), leader.cfg.Transport.Self().Node)).Close()
	const followers, tunnels = 2, 2
	wantSmallPackets(t, followers+tunnels, leader.transport.Addr())
}

// wantSmallPackets checks both ends of the connections to a port, once this process has at least that many.
func wantSmallPackets(t *testing.T, connections int, to net.Addr) {
	t.Helper()
	const leastMTU, headers = 1280, 40 + 20 // of IPv6 and TCP
	var sizes []int
	require.Eventually(t, "the connections are open", func() bool {
		sizes = segmentSizes(to.(*net.TCPAddr).Port)
		return len(sizes) >= 2*connections
	})
	if slices.Max(sizes)+headers > leastMTU {
		t.Errorf("the ends of the connections to %v send segments of %v bytes", to, sizes)
	}
}

// segmentSizes returns the largest segment of each connected socket of this process that has the port at either end.
func segmentSizes(port int) (sizes []int) {
	hasPort := func(address unix.Sockaddr) bool {
		inet, ok := address.(*unix.SockaddrInet4)
		return ok && inet.Port == port
	}
	for _, name := range require.Value(os.ReadDir("/proc/self/fd")) {
		fd := require.Value(strconv.Atoi(name.Name()))
		here, _ := unix.Getsockname(fd)
		there, _ := unix.Getpeername(fd)
		size, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_MAXSEG)
		if err == nil && there != nil && (hasPort(here) || hasPort(there)) {
			sizes = append(sizes, size)
		}
	}
	return sizes
}
