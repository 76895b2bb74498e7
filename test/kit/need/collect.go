package need

import (
	"flag"
	"runtime/debug"
	"testing"
)

// RunWithFewCollections is the TestMain of a package whose tests keep little memory and allocate
// a lot. By default they would spend much of their time in the garbage collector. Benchmarks
// keep the default, because it is part of what they measure.
func RunWithFewCollections(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(500)
	}
	m.Run()
}
