package lint

import (
	"regexp"
	"slices"
	"testing"
)

var (
	required = regexp.MustCompile(`(?m)^\s*(?:require )?(\S+\.\S+/\S+) (v\S+)$`) // lines with // indirect have more
	listed   = regexp.MustCompile("(?m)^\\| `(\\S+\\.\\S+/\\S+)`.*? \\| (v\\S+) \\| \\S")
	tool     = regexp.MustCompile(`(?m)^[A-Z]+ +:= (\S+)/cmd/\w+@(v\S+)$`)
)

// checkDependencies compares go.mod, the modules of the tests, and the tools that the Makefile pins, with
// the tables of the page of dependencies.
func checkDependencies(t *tree) []string {
	doc := t.page("DEPENDENCIES.md")
	pairs := func(re *regexp.Regexp, file string) []string {
		var out []string
		for _, m := range re.FindAllStringSubmatch(string(t.files[file]), -1) {
			out = append(out, m[1]+" "+m[2])
		}
		return out
	}
	uses := append(pairs(required, "go.mod"), pairs(tool, "Makefile")...)
	for _, file := range t.withSuffix("/go.mod") {
		if withinAny(file, []string{"test", "jepsen"}) {
			uses = append(uses, pairs(required, file)...)
		}
	}
	documented := pairs(listed, doc)
	var findings []string
	for _, dependency := range uses {
		if !slices.Contains(documented, dependency) {
			findings = append(findings, at(doc, 1, "does not list %s", dependency))
		}
	}
	for _, dependency := range documented {
		if !slices.Contains(uses, dependency) {
			findings = append(findings, at(doc, 1, "lists %s, which nothing requires", dependency))
		}
	}
	return findings
}

func TestDependencyRule(t *testing.T) {
	files := map[string]string{
		"go.mod":               "require (\n\tgithub.com/a/b v1.2.3\n\tgithub.com/c/d v1.0.0 // indirect\n)\n",
		"Makefile":             "STATICCHECK := example.org/x/tools/cmd/staticcheck@v0.8.2\n",
		"docs/DEPENDENCIES.md": "| `github.com/a/b` | v1.2.3 | MIT |\n| `example.org/x/tools` (a tool) | v0.8.2 | MIT |\n",
	}
	if got := checkDependencies(fakeTree(files)); len(got) != 0 {
		t.Errorf("want nothing, got %q", got)
	}
	files["test/x/go.mod"] = "require github.com/e/f v1.0.0\n"
	if got := checkDependencies(fakeTree(files)); len(got) != 1 {
		t.Errorf("a module of the tests: want one finding, got %q", got)
	}
	delete(files, "test/x/go.mod")
	files["docs/DEPENDENCIES.md"] = "| `github.com/a/b` | v1.2.4 | MIT |\n| `example.org/x/tools` | v0.8.2 | MIT |\n"
	if got := checkDependencies(fakeTree(files)); len(got) != 2 {
		t.Errorf("another version: want two findings, got %q", got)
	}
	delete(files, "docs/DEPENDENCIES.md")
	if got := checkDependencies(fakeTree(files)); len(got) != 2 {
		t.Errorf("no document: want two findings, got %q", got)
	}
}
