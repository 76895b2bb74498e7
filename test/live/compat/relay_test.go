//go:build compat

package compat

import (
	"errors"
	"strings"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/test/kit/require"
)

// A released leader takes every tunnel for that of a gateway, which has all rights.
func TestNoClientIsRelayedToOrThroughARelease(t *testing.T) {
	forEachRelease(t, func(t *testing.T, released version) {
		d := newCluster(t, released, "--election-timeout=2s")
		d.startNew(released)
		leader := d.leader()
		upgraded := d.except(leader)[0]
		upgraded.start(today.server(t))
		d.settle()
		wantRedirect(t, upgraded, leader)
		if released.Rules > rules2 { // otherwise the follower offers no relay
			w := connect2(t, upgraded.Addr, "")
			w.send("Y" + u8(0) + "k\n" + acquire2(0, 60, 7, "k"))
			if got, want := readFrame2(w), "M"+leader.Addr+"\n"; got != want {
				t.Errorf("a request for a relay gets %q, want %q", got, want)
			}
		}

		d.elect(upgraded)
		d.settle()
		wantRedirect(t, d.except(upgraded)[0], upgraded)
	})
}

// wantRedirect gives today's client only the address of a follower, and the time to ask for a relay.
func wantRedirect(t *testing.T, follower, leader *node) {
	t.Helper()
	c := require.Value(client.New([]string{follower.Addr}, client.WithLeaderTimeout(3*time.Second)))
	defer c.Close()
	_, err := c.TryAcquire(t.Context(), "k")
	if !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "the leader is "+leader.Addr) || strings.Contains(err.Error(), "relay") {
		t.Errorf("through node %d: %v", follower.number, err)
	}
}
