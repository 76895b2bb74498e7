package client_test

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// Every error has its line in the table that says what to do about it, and the
// table has no other.
func TestEveryErrorIsInTheTable(t *testing.T) {
	names := func(file, pattern string) (found []string) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			found = append(found, string(m[1]))
		}
		slices.Sort(found)
		return found
	}
	has := names("errors.go", `(?m)^\t(Err\w+) +=`)
	documented := names("../docs/GO.md", "(?m)^\\| `(Err\\w+)` \\|")
	if len(has) == 0 || !slices.Equal(has, documented) {
		t.Errorf("the package has %q, the table in docs/GO.md %q", has, documented)
	}
}
