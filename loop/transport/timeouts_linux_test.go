//go:build !portable

package transport

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"ticketing/loop/internal/socket"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
	"ticketing/test/kit/vanish"
)

// The HTTP calls that wait at a follower share such a connection, and would lose their positions with it.
func TestOneLostPacketDoesNotEndAnIdleConnectionBetweenMembers(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	ln := require.Value(socket.Listen("127.0.0.1:0", &tcpOptions))
	defer ln.Close()
	other := require.Value(net.Dial("tcp", ln.Addr().String()))
	defer other.Close()
	defer require.Value(ln.Accept()).Close()
	vanish.WantPatientPeer(t, other)
}

// With its defaults, the kernel sends a packet five times before the connection times out.
func TestBothEndsOfAConnectionBetweenMembersRepeatALostPacketOften(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	const want = 8
	if _, err := os.Stat("/proc/sys/net/ipv4/tcp_rto_max_ms"); err != nil { // it came together with the socket options
		need.Capability(t, "Linux 6.15, in which a socket can shorten its wait for a lost packet")
	}
	for _, end := range []string{"dialling", "accepting"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			ln := require.Value(socket.Listen("127.0.0.1:0", &tcpOptions))
			defer ln.Close()
			sender := require.Value(dialTCP(t.Context(), ln.Addr().String(), time.Minute))
			defer sender.Close()
			receiver := require.Value(ln.Accept())
			defer receiver.Close()
			if end == "accepting" {
				sender, receiver = receiver, sender
			}
			vanish.Deafen(t, receiver)
			require.Value(sender.Write([]byte("ping")))
			if _, err := sender.Read(make([]byte, 1)); !errors.Is(err, syscall.ETIMEDOUT) {
				t.Fatalf("the connection has not timed out: %v", err)
			}
			if got := vanish.DroppedPackets(t, receiver); got < want {
				t.Errorf("the packet was sent %d times, want at least %d", got, want)
			}
		})
	}
}
