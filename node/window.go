package node

import (
	"cmp"

	"ticketing/consensus"
)

// window is how many bytes of commands may have a place in the log without being applied. A light client waits for
// all of them, so the window should be small. But each commit decides at most one window, so a slow disk or a distant
// member needs a large one. While commands are queued, the leader measures how long it takes to decide a full window.
// It compares that time with a reference: the shortest such time since the window was last quartered or at its minimum.
//
//   - If the time is at most one and a half times the reference, the window is doubled.
//   - Otherwise either commands wait in the log, or the network or a disk has become slower. The window is quartered,
//     which ends any such waiting, and the next measurement becomes the reference.
//
// A commit takes one sync if the disks are idle, and up to two if it must wait for the sync under way. That does not show
// that the window is too large, so the reference is never shorter than two syncs.
//
// While nothing is queued, the window is halved in each commit time.
type window struct {
	bytes, min, max int
	entry           int                     // the most bytes that queued commands add to an entry
	reference       consensus.MonotonicTime // 0 until it has been measured
	began           consensus.MonotonicTime // when the measurement began; 0 if none is under way
	settled         uint64                  // pending.settled when the measurement began
	added           uint64                  // pending.added when the size last changed
	syncs           syncTimer
}

func newWindow(cfg *Config) window {
	entry := cmp.Or(cfg.EntryBytes, entryBytes)
	least := cmp.Or(cfg.WindowBytes, entry/2)
	return window{bytes: least, min: least, max: cmp.Or(cfg.WindowBytes, entry*windowEntriesMax), entry: entry}
}

// fullEntry returns the size at which an entry is full. It is at most half of the window, so that one entry can be
// written while another is applied.
func (w *window) fullEntry() int { return min(w.entry, (w.bytes+1)/2) }

// adjust resizes the window. It is called before a round proposes, so a measurement includes the time that earlier
// rounds took to apply their entries.
func (w *window) adjust(now consensus.MonotonicTime, p *pending, queued bool) {
	switch decided := p.settled - w.settled; {
	case !queued:
		w.began = 0
		if w.bytes > w.min && p.settled >= w.added {
			w.resize(w.bytes/2, p)
		}
	case w.began == 0:
		if p.settled >= w.added { // the commands from before the last change of size would distort the measurement
			w.begin(now, p)
		}
	case decided >= uint64(w.bytes):
		took := (now - w.began) * consensus.MonotonicTime(w.bytes) / consensus.MonotonicTime(decided)
		reference := max(took, 2*w.syncs.shortest)
		if w.reference == 0 || reference < w.reference || w.bytes == w.min {
			w.reference = reference
		}
		if took <= w.reference+w.reference/2 {
			w.begin(now, p)
			w.resize(w.bytes*2, p)
		} else {
			w.began, w.reference = 0, 0
			w.resize(w.bytes/4, p)
		}
	}
}

// begin starts a measurement.
func (w *window) begin(now consensus.MonotonicTime, p *pending) {
	w.began, w.settled, w.syncs.shortest = now, p.settled, 0
}

func (w *window) resize(bytes int, p *pending) {
	w.bytes, w.added = min(max(bytes, w.min), w.max), p.added
}
