package main

import (
	"errors"
	"io"
	"strings"
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/model/mutation"
)

func TestTheSearchRunsWithoutAnOverlayThatDoesNotFit(t *testing.T) {
	need.Slow(t)
	for name, misfit := range map[string]edit{
		"a text that is gone":     {"runtime", "rand.go", "func gone() {", ""},
		"a text that is an error": {"ticketing/client", "clock_linux.go", "return time.Duration(t.Nano())", "return gone"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			p, err := build(t.TempDir(), overlay{}, []edit{misfit}, &out)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = searchForViolations(p, options{seed: 1, runs: 2}, &out) // without the overlay, chance has a say in the verdict
			said := out.String()
			if !strings.Contains(said, "does not fit this Go") || !strings.Contains(said, "2 runs have simulated") || strings.Contains(said, "exactly") {
				t.Errorf("it has said:\n%s", said)
			}
		})
	}
}

func TestTheChecksOfCIFailIfSeedsCannotRepeat(t *testing.T) {
	need.Slow(t)
	misfit := []edit{{"runtime", "rand.go", "func gone() {", ""}}
	for _, o := range []options{{excuses: true, runs: 1}, {record: true}} {
		if err := run(o, misfit, io.Discard); !errors.Is(err, errInexact) {
			t.Errorf("%+v: %v", o, err)
		}
	}
}

func TestACountMustStayNearItsRecord(t *testing.T) {
	const kind = "in-order/unheard-grant"
	for _, c := range []struct {
		record, is counts
		fails      bool
	}{
		{counts{kind: 25}, counts{kind: 32}, false},
		{counts{kind: 25}, counts{kind: 33}, true},
		{counts{kind: 25}, counts{kind: 18}, false},
		{counts{kind: 25}, counts{kind: 17}, true},
		{counts{kind: 25}, counts{}, true},
		{counts{}, counts{kind: 2}, false},
		{counts{}, counts{kind: 3}, true},
	} {
		err := c.is.compare(c.record)
		if (err != nil) != c.fails || c.fails && !(strings.Contains(err.Error(), kind) && strings.Contains(err.Error(), howToRecord)) {
			t.Errorf("%d runs with a record of %d: %v", c.is[kind], c.record[kind], err)
		}
	}
}

// The first line of the record says how many runs it is for.
func TestTheRecordIsAsTheCommandWritesIt(t *testing.T) {
	record, err := parseCounts(recorded)
	if err != nil || len(record) == 0 || record.String() != recorded {
		t.Errorf("%v; the command would write:\n%v", err, record)
	}
}

func TestEveryPlantedBugFits(t *testing.T) {
	need.Slow(t)
	bugs, err := mutation.Load(bugFiles)
	if err == nil {
		_, err = mutation.OverlayOf(t.TempDir(), bugs)
	}
	if err != nil {
		t.Fatal(err)
	}
}
