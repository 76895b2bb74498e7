package sim

import (
	"fmt"
	"testing"
)

// decideBacklogWithSlowDisks sends a backlog to an idle cluster whose commits consist almost wholly of syncs, and returns
// an error if that takes too long. The window must then double without a setback. A setback costs only about four commits,
// which is within the margins of a random run.
func decideBacklogWithSlowDisks(_ *testing.T, seed uint64) error {
	const (
		backlogEntries = 40
		// Seven windows decide the backlog: one of each size, and the rest. Each takes up to two syncs. The other three
		// commits are for applying, and for the way to the server and back.
		commitsMax = 7*2 + 3
	)
	r := newLoadRun(seed, Options{})
	r.loadParams = loadParams{
		Members:   3,
		LinkDelay: r.rand.span(0, millisecond),
		SyncTime:  100 * millisecond,
		EntryTime: r.rand.span(millisecond, 4*millisecond),
		Speedup:   1,
		Names:     1,
	}
	r.startCluster()
	c := r.newCaller("worker", teamName(0), false)
	c.declareRequests(backlogEntries * loadEntryBytes)
	c.sendBacklog(backlogEntries * loadEntryBytes)
	for end := r.now + commitsMax*r.commitTime(); r.step(end); {
	}
	if c.flow.openBytes > 0 {
		return fmt.Errorf("%d bytes of the backlog are unanswered after %d commits", c.flow.openBytes, commitsMax)
	}
	return nil
}

func TestSlowDisksDoNotKeepTheWindowSmall(t *testing.T) {
	if err := decideBacklogWithSlowDisks(t, *firstSeed); err != nil {
		t.Errorf("seed %d: %v", *firstSeed, err)
	}
}
