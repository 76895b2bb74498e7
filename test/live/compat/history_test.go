//go:build compat

package compat

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/lock"
	"ticketing/test/kit/require"
)

// A lock that the release granted ends after the switch. Its record survives a crash of
// all nodes in the log, and a restart in a snapshot. Ends before the switch have none.
func TestHistoryIsInTheStoreAfterTheSwitch(t *testing.T) {
	inBothModes(t, release100, func(t *testing.T, d *deployment) {
		c := d.client()
		before, after := holdForLong(d, c, "before"), holdForLong(d, c, "after")
		d.startAll(today.server(t))
		releaseLongHeld(d, c, before)
		upgrade(d)
		awaitRules(d, today.Rules)
		releaseLongHeld(d, c, after)
		d.stopAll(syscall.SIGKILL)
		d.startAll(today.server(t))
		d.padLog(c, snapshotBytes)
		for _, n := range d.nodes {
			var tokens []uint64
			require.Eventually(t, "a snapshot with history", func() bool {
				if tokens = d.storedEnds(n); len(tokens) == 0 {
					d.padLog(c, snapshotBytes/4)
				}
				return len(tokens) > 0
			})
			if !slices.Equal(tokens, []uint64{after.Token}) {
				t.Errorf("node %d has stored the ends of %v, want only that of %d", n.number, tokens, after.Token)
			}
		}
		d.settle()
	})
}

// listed goes by the leader's list, since an election may cost a call its answer.
func listed(d *deployment, key string) (listedLock, bool) {
	for _, l := range locksOf(d.leader()) {
		if l.Key == key {
			return l, true
		}
	}
	return listedLock{}, false
}

// holdForLong returns a lock that has been held long enough for its end to be notable.
func holdForLong(d *deployment, c *client.Client, key string) (l listedLock) {
	require.Eventually(d.t, key+" to be held for a second", func() (held bool) {
		_, _ = c.TryAcquire(d.t.Context(), key, client.WithLease(time.Hour))
		l, held = listed(d, key)
		return held && l.Remaining < 3598.9
	})
	return l
}

func releaseLongHeld(d *deployment, c *client.Client, l listedLock) {
	require.Eventually(d.t, l.Key+" to be released", func() bool {
		_ = c.Release(d.t.Context(), l.Key, l.Token)
		_, held := listed(d, l.Key)
		return !held
	})
}

// storedEnds restarts a node, and returns the tokens in the history of its snapshot.
func (d *deployment) storedEnds(n *node) (tokens []uint64) {
	chunks := d.storedSnapshot(n)
	if len(chunks) == 0 {
		return nil
	}
	restorer := lock.NewRestorer()
	for _, chunk := range chunks {
		require.NoError(d.t, restorer.Add(chunk))
	}
	table, err := restorer.Table()
	require.NoError(d.t, err)
	table.History("", func(e *lock.End) bool {
		tokens = append(tokens, e.Token)
		return true
	})
	return tokens
}
