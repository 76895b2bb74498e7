package lint

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// specDocument has a row for each of the server's rules, with the tests that enforce it.
const specDocument = "SPEC.md"

// specRows are the required rows.
var specRows = slices.Concat(
	numbered("A", 9),  // acquire
	numbered("R", 4),  // release
	numbered("E", 3),  // expiry
	numbered("K", 4),  // renewal, and the limit on leases
	numbered("S", 11), // sets of keys
	numbered("Q", 14), // sharing, repeats, detached waiters
	numbered("F", 18), // release later, refusals and bounds
	numbered("I", 5),  // inspect
	numbered("D", 33), // decisions
	numbered("N", 6),  // rights and quotas
	numbered("O", 6),  // overload
	numbered("C", 3),  // changes of the members
	numbered("M", 6),  // a cluster in memory
	numbered("L", 7),  // leader changes
)

const fixRow = "Keep one row for each id, and name its tests in the last column, as `folder.TestName` or as a file."

func numbered(letter string, n int) []string {
	var ids []string
	for i := 1; i <= n; i++ {
		ids = append(ids, fmt.Sprintf("%s%d", letter, i))
	}
	return ids
}

var (
	specRow  = regexp.MustCompile(`(?m)^\| ([A-Z][0-9]+) \|(.*)\|$`)
	quoted   = regexp.MustCompile("`([^`]+)`")
	braces   = regexp.MustCompile(`\{(\w+),(\w+)\}`)
	goTest   = regexp.MustCompile(`^([\w/]+)\.((?:Test|Fuzz)\w+)(?:/(.+))?$`)
	fileTest = regexp.MustCompile(`^([\w/.-]+\.(?:py|txt))(?::(\w+))?$`)
)

// wantedTests returns words that must each occur in the name of a test of the
// rule. Acquire and release rules need one test for a standalone server (lazy)
// and one for a cluster (strict). For the others, any test will do.
func wantedTests(id string) []string {
	if id[0] == 'A' || id[0] == 'R' {
		return []string{"_lazy", "_strict"}
	}
	return []string{""}
}

// checkSpec requires each row exactly once, with existing tests in its last cell.
func checkSpec(t *tree, rows []string) []string {
	document := t.page(specDocument)
	text := string(t.files[document])
	seen := map[string]int{}
	var findings []string
	for _, m := range specRow.FindAllStringSubmatchIndex(text, -1) {
		id, line := text[m[2]:m[3]], 1+strings.Count(text[:m[0]], "\n")
		seen[id]++
		cells := strings.Split(text[m[4]:m[5]], "|")
		for _, complaint := range t.untested(wantedTests(id), testsNamed(cells[len(cells)-1])) {
			findings = append(findings, at(document, line, "%s: %s", id, complaint))
		}
	}
	for _, id := range rows {
		if seen[id] != 1 {
			findings = append(findings, at(document, 1, "%d rows for %s, want one", seen[id], id))
		}
	}
	return findings
}

// testsNamed returns the tests in a cell; a_{x,y} are two.
func testsNamed(cell string) []string {
	var names []string
	for _, m := range quoted.FindAllStringSubmatch(cell, -1) {
		b := braces.FindStringSubmatch(m[1])
		if b == nil {
			names = append(names, m[1])
			continue
		}
		for _, choice := range b[1:] {
			names = append(names, strings.Replace(m[1], b[0], choice, 1))
		}
	}
	return names
}

// untested says what is wrong with the tests of a row.
func (t *tree) untested(wants, names []string) []string {
	var complaints []string
	for _, want := range wants {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, want) }) {
			complaints = append(complaints, fmt.Sprintf("no test with %q is named", want))
		}
	}
	for _, name := range names {
		if !t.testExists(name) {
			complaints = append(complaints, "no test "+name)
		}
	}
	return complaints
}

// testExists understands `folder.TestName`, `folder.TestName/a part of it`,
// `folder/file.py:test_name` and `folder/testdata/scenario.txt`.
func (t *tree) testExists(name string) bool {
	if m := fileTest.FindStringSubmatch(name); m != nil {
		text, exists := t.files[m[1]]
		return exists && (m[2] == "" || strings.Contains(string(text), "def "+m[2]+"("))
	}
	m := goTest.FindStringSubmatch(name)
	if m == nil {
		return false
	}
	for _, s := range t.code {
		if s.dir() != m[1] || !s.isTest() {
			continue
		}
		for _, decl := range s.ast.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Name.Name == m[2] && f.Recv == nil {
				return m[3] == "" || hasLiteral(s.ast, m[3])
			}
		}
	}
	return false
}

// hasLiteral reports whether the file contains text in a string: the name of a
// part of a test stands beside it, or in a table above.
func hasLiteral(file *ast.File, text string) bool {
	found := false
	ast.Inspect(file, func(n ast.Node) bool {
		if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			value, err := strconv.Unquote(lit.Value)
			found = found || err == nil && value == text
		}
		return !found
	})
	return found
}

func TestEveryRuleOfTheSpecificationHasATest(t *testing.T) {
	for _, finding := range checkSpec(mustProject(t), specRows) {
		t.Errorf("%s\n%s", finding, fixRow)
	}
}

func TestSpecRuleCatches(t *testing.T) {
	good := "| A1 | what | `p/testdata/a_{lazy,strict}.txt`, `p.TestA/one part` |\n| D1 | what | `q.py:test_b` |\n"
	files := map[string]string{
		"p/a_test.go":             "package p\nfunc TestA(t *testing.T) { t.Run(\"one part\", nil) }",
		"p/testdata/a_lazy.txt":   "",
		"p/testdata/a_strict.txt": "",
		"q.py":                    "def test_b(self):",
	}
	for text, want := range map[string]string{
		good:                                     "",
		strings.Replace(good, "| D1", "| D2", 1): "0 rows for D1",
		good + good[strings.Index(good, "| D1"):]:              "2 rows for D1",
		strings.Replace(good, "TestA", "TestB", 1):             "no test p.TestB/one part",
		strings.Replace(good, "one part", "another part", 1):   "no test p.TestA/another part",
		strings.Replace(good, "`q.py:test_b`", "by reason", 1): `D1: no test with ""`,
		strings.Replace(good, "{lazy,strict}", "lazy", 1):      `A1: no test with "_strict"`,
		strings.Replace(good, "test_b", "test_c", 1):           "no test q.py:test_c",
	} {
		files[specDocument] = text
		got := checkSpec(fakeTree(files), []string{"A1", "D1"})
		if want == "" && len(got) == 0 || want != "" && len(got) == 1 && strings.Contains(got[0], want) {
			continue
		}
		t.Errorf("of\n%swant %q, got %q", text, want, got)
	}
}
