package main

import (
	"os"
	"runtime"
)

// Of the spareProcs, one is for the store's log. The other is idle, except while the store flushes. With more,
// each hand-over between goroutines would wake further threads that find no work.
const spareProcs = 2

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
