//go:build exact

package clientsim

import (
	"runtime"
	"runtime/debug"
	_ "unsafe" // for go:linkname
)

// setSeed exists only with the overlay of simulate/overlay.go. 0 gives the runtime its own randomness back.
//
//go:linkname setSeed runtime.setSimulationSeed
func setSeed(seed uint64)

// seedRuntime makes the seed decide all that is random in a bubble, until the result is called. A second processor or
// the collector would reorder the goroutines.
func seedRuntime(seed uint64) (unseed func()) {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(-1)
	runtime.GC()
	setSeed(seed<<1 | 1)
	return func() { setSeed(0) }
}
