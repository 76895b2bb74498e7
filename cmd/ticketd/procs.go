package main

import (
	"os"
	"runtime"
)

// spareProcs are for the store's log, for its flushes, and one that stays idle.
const spareProcs = 3

// wantedProcs is the least GOMAXPROCS, even on a machine with fewer processors. A goroutine
// that waits for sockets or the disk occupies one. If none is idle, Go's monitor thread
// wakes every 20 µs to take it away, which costs a cluster an eighth of its processor time.
func wantedProcs(ioLoops int, memory bool) int {
	if memory && ioLoops == 1 {
		return 2 // with one, HTTP calls would wait for that monitor whenever the loop waits for sockets
	}
	return ioLoops + spareProcs
}

// raiseProcs leaves an operator's choice alone.
func raiseProcs(wanted int) {
	if os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) < wanted {
		runtime.GOMAXPROCS(wanted)
	}
}
