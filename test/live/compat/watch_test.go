//go:build compat

package compat

import (
	"errors"
	"iter"
	"strings"
	"testing"

	"ticketing/client"
	"ticketing/test/kit/require"
)

// Each client has one address. One is relayed to the release by an upgraded follower, and the other through the release.
func TestAWatchInAMixedClusterCostsNoLockAndWorksOnceItCan(t *testing.T) {
	t.Parallel()
	d := newCluster(t, lastRelease, "--election-timeout=2s")
	d.startNew(lastRelease)
	upgraded := d.except(d.leader())[0]
	upgraded.start(today.server(t))
	d.settle()
	toRelease := watchThrough(t, upgraded, "to")

	d.elect(upgraded)
	d.settle()
	watchThrough(t, d.except(upgraded)[0], "through")
	for {
		state, err, _ := toRelease()
		require.NoError(t, err)
		if state.Holder != nil {
			return
		}
	}
}

// watchThrough requires that a watch is told why it cannot work, and harms no lock of its client. It returns the rest of the watch.
func watchThrough(t *testing.T, follower *node, key string) (next func() (client.KeyState, error, bool)) {
	t.Helper()
	c := require.Value(client.New([]string{follower.Addr}))
	t.Cleanup(c.Close)
	lock := require.Value(c.Acquire(patiently(t), key))
	next, stop := iter.Pull2(c.Watch(patiently(t), key))
	t.Cleanup(stop)
	state, err, _ := next()
	if err != nil || !errors.Is(state.ContactLost, client.ErrUnavailable) || !strings.Contains(state.ContactLost.Error(), "too old") {
		t.Errorf("%s the release: %+v, %v", key, state, err)
	}
	require.NoError(t, lock.Keep(patiently(t)))
	return next
}
