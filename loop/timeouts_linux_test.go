//go:build !portable

package loop

import (
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/vanish"
)

// Wire 3 has no keep-alive frames, so only the kernel's probes cross an idle connection.
func TestOneLostPacketDoesNotEndTheIdleConnectionOfAClient(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	c := start(t, withWire3).connect3(t)
	vanish.WantPatientPeer(t, c.Conn.Conn)
}
