package lint

import "testing"

// docs/internals/TESTING.md lists known bugs of other lock servers, with the tests for each.
// Without this check, a renamed or deleted test would leave its case unguarded in silence.
func TestEveryKnownFailureModeHasATest(t *testing.T) {
	p := mustProject(t)
	document := p.page("TESTING.md")
	rows := specRow.FindAllStringSubmatch(string(p.files[document]), -1)
	if len(rows) == 0 {
		t.Fatalf("%s lists no failure modes", document)
	}
	for _, row := range rows {
		id, cells := row[1], row[2]
		for _, complaint := range p.untested([]string{""}, testsNamed(cells)) {
			t.Errorf("%s: %s: %s\n%s", document, id, complaint, fixRow)
		}
	}
}
