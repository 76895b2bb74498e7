package node

import "ticketing/consensus"

// syncTimer measures how long this node's disk takes for a sync. The disk is taken to begin a sync whenever it has
// writes that are not durable, and no sync is under way.
type syncTimer struct {
	shortest consensus.MonotonicTime // of the syncs that have ended in the window's current measurement; 0 if none has

	written, persisted uint64                  // the Seq of the newest write, and of the newest that is durable
	began              consensus.MonotonicTime // when the sync under way began; 0 if there is none
	persistedBefore    uint64                  // the value of persisted at that time
}

// endRound times a sync that has ended since the last round, and notes the writes of this round.
func (s *syncTimer) endRound(now consensus.MonotonicTime, writes []consensus.Write) {
	if s.began != 0 && s.persisted > s.persistedBefore {
		if took := now - s.began; s.shortest == 0 || took < s.shortest {
			s.shortest = took
		}
		s.began = 0
	}
	if len(writes) > 0 {
		s.written = writes[len(writes)-1].Seq
	}
	if s.began == 0 && s.written > s.persisted {
		s.began, s.persistedBefore = now, s.persisted
	}
}
