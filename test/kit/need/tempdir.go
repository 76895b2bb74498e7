package need

import (
	"os"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/tempdir"
)

// The tests that keep stores import this package, so plain "go test" needs no settings. Benchmarks keep the disk,
// because it is part of what they measure.
func init() {
	selectsBenchmarks := func(arg string) bool { return strings.HasPrefix(arg, "-test.bench") }
	if testing.Testing() && !slices.ContainsFunc(os.Args, selectsBenchmarks) {
		tempdir.PreferMemory()
	}
}
