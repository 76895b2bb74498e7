package client

import (
	"net"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
	"ticketing/test/kit/vanish"
)

// While a server stalls, only the kernel's probes may cross an idle connection.
func TestOneLostPacketDoesNotEndAnIdleConnection(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	ln := require.Value(net.Listen("tcp", "127.0.0.1:0"))
	defer ln.Close()
	defer require.Value(dialTCP(t.Context(), ln.Addr().String())).Close()
	server := require.Value(ln.Accept())
	defer server.Close()
	vanish.WantPatientPeer(t, server)
}
