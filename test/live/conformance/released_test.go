//go:build compat

package main

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

// Servers are not always upgraded first. test/live/compat has the other direction.
func TestTodaysClientsKeepTheirContractWithTheLastRelease(t *testing.T) {
	need.Nightly(t)
	// That release lacks rules 7, and greets without its store's ID. The other scenarios of "Keeps its position" hold there too.
	needRules7 := strings.Join([]string{lateReturn, missedTurn, killedWaiter, refusesSeparateServers, acceptsOneServerTwice}, "|")
	driver := exec.Command(cluster.Build(t, "ticketing/test/live/conformance"), "-ticketd", cluster.LastRelease.Program(t, "ticketd"),
		"-clients", "go,python,typescript,java,ticket", "-skip", needRules7, "-seed", fmt.Sprint(need.Seed(t)))
	driver.Dir = "../../.."
	report, err := driver.CombinedOutput()
	if t.Logf("%s", report); err != nil {
		t.Fatal(err)
	}
}
