package lint

import (
	"regexp"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

var failureModeRow = regexp.MustCompile(`(?m)^\| ([^|]+) \|(.*)\|$`)

// docs/internals/FAILURE-MODES.md lists known bugs of other lock servers, with the tests for each.
// Without this check, a renamed or deleted test would leave its case unguarded in silence.
func TestEveryKnownFailureModeHasATest(t *testing.T) {
	need.Slow(t)
	p := mustProject(t)
	document := p.page("FAILURE-MODES.md")
	_, table, _ := strings.Cut(string(p.files[document]), "| Bug | Tests |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := failureModeRow.FindAllStringSubmatch(table, -1)
	if len(rows) == 0 {
		t.Fatalf("%s lists no failure modes", document)
	}
	for _, row := range rows {
		for _, complaint := range p.untested([]string{""}, testsNamed(row[2])) {
			t.Errorf("%s: %s: %s", document, row[1], complaint)
		}
	}
}
