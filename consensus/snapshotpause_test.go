package consensus_test

import (
	"testing"

	. "ticketing/consensus"
)

const testPause = 1000

// pausedSnapshot returns a member that has just handed over a snapshot's first chunk.
func pausedSnapshot(chunk []byte) *single {
	s := newSingle(EntryOverhead)
	s.core.SetSnapshotPause(testPause)
	s.sync()
	s.core.SnapshotChunk(chunk, false)
	s.take()
	return s
}

// However slow the disk is, requests have it to themselves between any two chunks.
func TestSnapshotPausesAfterEachDurableChunk(t *testing.T) {
	chunk := make([]byte, 1000)
	s := pausedSnapshot(chunk)
	tick := func(wantReady bool, when string) {
		t.Helper()
		s.core.Tick(s.now)
		s.take()
		if s.core.SnapshotReady() != wantReady {
			t.Fatalf("%s: ready is %t", when, !wantReady)
		}
	}
	for range 3 {
		s.now += 10 * testPause
		tick(false, "while the chunk is written")
		s.sync()
		tick(false, "once it is durable")
		end := s.now + testPause
		s.propose("request")
		s.sync()
		if s.out.Wake != end {
			t.Fatalf("wakes at %d, want %d", s.out.Wake, end)
		}
		s.now = end - 1
		tick(false, "just before the pause ends")
		s.now = end
		tick(true, "after the pause")
		s.core.SnapshotChunk(chunk, false)
	}
}

func TestSnapshotDoesNotPauseWhileTheLogOutgrowsIt(t *testing.T) {
	s := pausedSnapshot(make([]byte, 1000))
	s.sync()
	s.propose(string(make([]byte, SnapshotGrowth*1000)))
	s.sync()
	if !s.core.SnapshotReady() {
		t.Fatal("still paused")
	}
}
