package node

import (
	"cmp"

	"ticketing/consensus"
)

// window is how many bytes of commands may have a place in the log without being applied. A light client
// waits for about that much, so it should be small. But no more than that is decided in each commit
// time, so it grows while that costs no delay: with a slow disk or a long way to the other members.
type window struct {
	bytes    int
	min, max int
	entry    int                     // the size of a full entry
	quickest consensus.MonotonicTime // the shortest commit of this term; 0 before the first
}

func newWindow(cfg *Config) window {
	entry := cmp.Or(cfg.EntryBytes, entryBytes)
	least, most := cmp.Or(cfg.WindowBytes, entry*windowMinBytes/entryBytes), cmp.Or(cfg.WindowBytes, entry*(windowMaxBytes/entryBytes))
	return window{bytes: least, min: least, max: most, entry: entry}
}

// committed notes how long an entry took from its proposal until it was applied, and whether commands are held.
func (w *window) committed(took consensus.MonotonicTime, holding bool) {
	if w.quickest == 0 || took < w.quickest {
		w.quickest = max(took, 1)
	}
	if holding && took <= 2*w.quickest+windowDelay {
		w.bytes = min(w.bytes+w.bytes/8, w.max)
	} else {
		w.bytes = max(w.bytes-w.bytes/8, w.min)
	}
}
