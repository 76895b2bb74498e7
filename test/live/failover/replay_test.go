package failover

import (
	"testing"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/storage"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// readLog returns the entries in the store of a stopped node.
func readLog(t *testing.T, dir string) []consensus.Entry {
	identity := storage.Identity{Mode: storage.ModeCluster, Cluster: cluster.Name}
	store, recovered, _, err := storage.Open(dir, storage.Options{Identity: identity})
	require.NoError(t, err)
	require.NoError(t, store.Close())
	if recovered.Snapshot != nil {
		t.Fatal("the trial was too long: a snapshot has replaced the start of the log")
	}
	return recovered.Entries
}

// replay applies entries as a node does, and shows a checker each command and outcome.
func replay(t *testing.T, entries []consensus.Entry) *checker {
	table, c := lock.New(), newChecker()
	var leader consensus.Ballot
	for _, e := range entries {
		switch {
		case e.Kind == consensus.KindLeaderStart && leader.Less(e.Origin):
			settings, err := lock.DecodeSettings(e.Payload)
			require.NoError(t, err)
			leader, c.now = e.Origin, max(c.now, lock.Time(e.Stamp))
			c.beginTerm()
			table.Start(c.now, settings)
		case e.Kind == consensus.KindCommands && e.Origin == leader:
			c.now = max(c.now, lock.Time(e.Stamp))
			applyEntry(t, table, c, e.Payload)
		}
	}
	return c
}

// applyEntry applies one command at a time, which orders the outcomes among them.
func applyEntry(t *testing.T, table *lock.Table, c *checker, batch []byte) {
	if version, ok := lock.DecodeUpgrade(batch); ok {
		require.NoError(t, table.Upgrade(version))
		batch = nil
	}
	table.Apply(c.now, nil, c)
	for size := 1; len(batch) > 0; size++ {
		if commands, err := lock.Decode(batch[:size]); err == nil {
			c.command(commands[0])
			table.Apply(c.now, batch[:size], c)
			batch, size = batch[size:], 0
		}
	}
}
