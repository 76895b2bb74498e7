//go:build compat

package main

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

// The clients of 1.2.0 lose locks and releases without need, so they show that the schedules can fail. The
// driver runs in that release's directory, and so takes its adapters and its server.
func TestSchedulesFailTheClientsOfRelease120(t *testing.T) {
	need.Nightly(t)
	driver := exec.Command(cluster.Build(t, "ticketing/test/live/conformance"),
		"-clients", "go,python,typescript,java", "-run", randomSchedules, "-seed", "1", "-schedules", "25", "-parallel", "100")
	driver.Dir = cluster.Release120.Source(t)
	report, _ := driver.CombinedOutput() // it must fail
	for _, name := range []string{"go", "python", "typescript", "java"} {
		failures := regexp.MustCompile(`(?m)^FAIL +`+name+`: .*: needless (loss|hold).*`).FindAllString(string(report), -1)
		if len(failures) == 0 {
			t.Fatalf("no schedule has caught the %s client:\n%s", name, report)
		}
		for _, failure := range failures {
			t.Log(failure)
		}
	}
}

// Servers are not always upgraded first. In the ordinary run, only the proxy makes them look old.
func TestTheEverydayCallsWorkWithAServerOfRelease120(t *testing.T) {
	need.Nightly(t)
	var selected []string
	for _, s := range allScenarios() {
		// Release 1.2.0 does not answer inspect, and only one scenario expects that.
		inspects := s.group == "Who holds it" || strings.HasPrefix(s.name, "inspects ")
		if s.isOf(everydayCalls) && (!inspects || s.name == tooOldToInspect) {
			selected = append(selected, regexp.QuoteMeta(s.String()))
		}
	}
	driver := exec.Command(cluster.Build(t, "ticketing/test/live/conformance"), "-ticketd", cluster.Release120.Program(t, "ticketd"),
		"-clients", "go,python,python-asyncio,typescript,java,ticket", "-run", strings.Join(selected, "|"))
	driver.Dir = "../../.."
	report, err := driver.CombinedOutput()
	if t.Logf("%s", report); err != nil {
		t.Fatal(err)
	}
}

// A server of release 1.8.0 drops a waiter with its connection, and resets the client of a relay. Today's client must
// pass all other scenarios with it. Those that ask for more must fail, or they would not test today's server.
func TestTheGoClientWorksWithAServerOfRelease180(t *testing.T) {
	need.Nightly(t)
	program, ticketd := cluster.Build(t, "ticketing/test/live/conformance"), cluster.Release180.Program(t, "ticketd")
	seed := fmt.Sprint(need.Seed(t))
	play := func(selection ...string) (string, error) {
		driver := exec.Command(program, append(selection, "-ticketd", ticketd, "-clients", "go", "-seed", seed)...)
		driver.Dir = "../../.."
		report, err := driver.CombinedOutput()
		return string(report), err
	}
	newer := strings.Join([]string{keepsItsPosition, answersLostBeforeRelay, relayEndsInOrder}, "|")
	if report, err := play("-skip", newer); err != nil {
		t.Errorf("%v\n%s", err, report)
	}
	if report, _ := play("-run", newer); !strings.Contains(report, "\ngo: 0 passed") {
		t.Errorf("each of these scenarios must fail:\n%s", report)
	}
}

// The reserve of a full server would give the calls of released clients other errors than a refusal does.
func TestReleasedClientsAreRefusedByAFullServerAsBefore(t *testing.T) {
	need.Nightly(t)
	playWithReleasedClients(t, refusedBesideHolders, cluster.Release120, cluster.Release130)
}

func TestReleasedClientsWorkWithAClusterInMemory(t *testing.T) {
	need.Nightly(t)
	playWithReleasedClients(t, restartedInMemory, cluster.Release130)
}

func TestReleasedClientsKeepTheirLocksThroughARotation(t *testing.T) {
	need.Nightly(t)
	playWithReleasedClients(t, rotatedWithRights, cluster.Release120, cluster.Release130, cluster.Release140)
}

// playWithReleasedClients runs one scenario against today's server.
func playWithReleasedClients(t *testing.T, scenario string, releases ...cluster.Release) {
	program, ticketd := cluster.Build(t, "ticketing/test/live/conformance"), cluster.Build(t, "ticketing/cmd/ticketd")
	for _, release := range releases {
		driver := exec.Command(program, "-ticketd", ticketd, "-clients", "go,python,typescript,java", "-run", scenario)
		driver.Dir = release.Source(t)
		report, err := driver.CombinedOutput()
		if t.Logf("%s", report); err != nil {
			t.Error(err)
		}
	}
}
