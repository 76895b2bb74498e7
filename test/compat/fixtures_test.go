//go:build compat

package compat

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"ticketing/test/cluster"
)

var record = flag.Bool("record", false, "rewrite the fixtures from the released commit")

// observer runs the programs of a version and notes what they do.
type observer func(t *testing.T, v version, f *facts)

// fixtures are the files testdata/NAME.txt.
var fixtures = map[string]observer{
	"api":              observeAPI,
	"flags":            observeFlags,
	"commands":         observeCommands,
	"ticketjepsen":     observeTicketjepsen,
	"simulator":        observeSimulator,
	"http":             observeHTTP,
	"metrics":          observeMetrics,
	"log":              observeLog,
	"protocol2":        observeProtocol2,
	"protocol3":        observeProtocol3,
	"cluster":          observeCluster,
	"store-standalone": observeStandaloneStore,
	"store-members":    observeMemberStores,
}

func fixtureFile(name string) string { return "testdata/" + name + ".txt" }

func TestFixtures(t *testing.T) {
	t.Parallel()
	for name, observe := range fixtures {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if *record {
				f := facts{"# Recorded from commit " + cluster.Release100.Commit[:7] + ". Do not edit: see ../doc.go."}
				observe(t, released, &f)
				must(t, os.WriteFile(fixtureFile(name), []byte(strings.Join(f, "\n")+"\n"), 0o644))
				return
			}
			checkFixture(t, readLines(t, fixtureFile(name)), observe)
		})
	}
}

// checkFixture confirms a difference before it reports it. The programs have time-outs
// of a few seconds, so a stalled machine can change a response once, while an
// incompatibility shows every time.
func checkFixture(t *testing.T, recorded facts, observe observer) {
	var problems []string
	for range 3 {
		var observed facts
		if !t.Run("observe", func(t *testing.T) { observe(t, today, &observed) }) {
			return
		}
		if problems = compare(recorded, observed, readExceptions(t)); problems == nil {
			return
		}
		t.Logf("differences: %d, beginning with %s", len(problems), problems[0])
	}
	t.Errorf("today's programs differ from the release; a deliberate change belongs in %s and the changelog:\n%s",
		fixtureFile("exceptions"), strings.Join(problems, "\n"))
}

func readExceptions(t *testing.T) map[string]string {
	exceptions := map[string]string{}
	for _, line := range readLines(t, fixtureFile("exceptions")) {
		fact, value, ok := strings.Cut(line, " | now ")
		if !ok {
			t.Fatalf("exception %q: want RECORDED LINE | now VALUE", line)
		}
		exceptions[fact] = value
	}
	return exceptions
}

func TestExceptionsNameRecordedFacts(t *testing.T) {
	var recorded facts
	for name := range fixtures {
		recorded = append(recorded, readLines(t, fixtureFile(name))...)
	}
	for fact := range readExceptions(t) {
		if !slices.Contains(recorded, fact) {
			t.Errorf("stale exception, no fixture has this line: %s", fact)
		}
	}
}
