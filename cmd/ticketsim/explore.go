package main

import (
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	"ticketing/test/model/explore"
)

const scenarioFolder = "consensus/testdata"

// exploreGCPercent replaces gcPercent, because an exploration keeps gigabytes.
const exploreGCPercent = 50

// exploreAll runs the explorations of a size. It prints its progress as comments, so that after a
// violation the whole output is a scenario file.
func exploreAll(size string, stdout, stderr io.Writer) int {
	list := explore.Small()
	if size == "large" {
		var err error
		if list, err = explore.Large(os.DirFS(scenarioFolder)); err != nil {
			fmt.Fprintf(stderr, "ticketsim: --explore large must run at the top of the source tree: %s: %v\n", scenarioFolder, err)
			return exitUsage
		}
	}
	defer debug.SetGCPercent(debug.SetGCPercent(exploreGCPercent))
	states := 0
	for _, e := range list {
		began := time.Now()
		r, err := e.Run()
		states += r.States
		fmt.Fprintf(stdout, "# %-90s %9d states %6.1f s\n", e, r.States, time.Since(began).Seconds())
		if err != nil {
			fmt.Fprintln(stderr, "ticketsim:", err)
			return exitStuck
		}
		if r.Violation != nil {
			fmt.Fprintf(stdout, "# A violation. To repeat it, save this output in %s and run its tests.\n\n%s", scenarioFolder, r.Violation.Scenario)
			return exitUnsafe
		}
	}
	fmt.Fprintf(stdout, "# %d explorations, %d states, 0 violations\n", len(list), states)
	return exitFine
}
