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

func TestClientsAreRelayedToAndThroughARelease(t *testing.T) {
	forEach(t, newestInCI(since(release180)), func(t *testing.T, released version) {
		d := newCluster(t, released, "--election-timeout=2s")
		d.startNew(released)
		leader := d.leader()
		upgraded := d.except(leader)[0]
		upgraded.start(today.server(t))
		d.settle()
		wantRelay(t, upgraded, "to the release")

		d.elect(upgraded)
		d.settle()
		wantRelay(t, d.except(upgraded)[0], "through the release")
	})
}

// wantRelay gives today's client only the address of a follower, and requires that it gets a lock.
func wantRelay(t *testing.T, follower *node, way string) {
	t.Helper()
	c := require.Value(client.New([]string{follower.Addr}))
	defer c.Close()
	if _, err := c.TryAcquire(patiently(t), strings.ReplaceAll(way, " ", "-")); err != nil {
		t.Errorf("%s: %v", way, err)
	}
	if len(follower.status().RelayedHosts) == 0 {
		t.Errorf("%s: node %d has relayed nobody", way, follower.number)
	}
}

// The leader of such a release takes every tunnel for that of a gateway, which has all rights.
func TestNoClientIsRelayedToOrThroughAnOlderRelease(t *testing.T) {
	forEach(t, beforeRelays, func(t *testing.T, released version) {
		d := newCluster(t, released, "--election-timeout=2s")
		d.startNew(released)
		leader := d.leader()
		upgraded := d.except(leader)[0]
		upgraded.start(today.server(t))
		d.settle()
		wantRedirect(t, upgraded, leader)
		if released.Rules > rules2 { // otherwise the follower offers no relay
			w := connect2(t, upgraded.Addr, "")
			w.send(askForRelay2("k") + acquire2(0, 60, 7, "k"))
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
