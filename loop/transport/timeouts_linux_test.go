//go:build !portable

package transport

import (
	"net"
	"testing"

	"ticketing/loop/internal/socket"
	"ticketing/test/require"
	"ticketing/test/vanish"
)

// The HTTP calls that wait at a follower share such a connection, and would lose their positions with it.
func TestOneLostPacketDoesNotEndAnIdleConnectionBetweenMembers(t *testing.T) {
	t.Parallel()
	ln := require.Value(socket.Listen("127.0.0.1:0", &tcpTimeouts))
	defer ln.Close()
	other := require.Value(net.Dial("tcp", ln.Addr().String()))
	defer other.Close()
	defer require.Value(ln.Accept()).Close()
	vanish.WantPatientPeer(t, other)
}
