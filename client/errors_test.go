package client_test

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestTheManualNamesOnlyErrorsThatExist(t *testing.T) {
	names := func(file, pattern string) (found []string) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			found = append(found, string(m[1]))
		}
		return found
	}
	has := names("errors.go", `(?m)^\t(Err\w+) +=`)
	documented := names("../docs/GO.md", `\b(Err[A-Z]\w+)`)
	if len(documented) == 0 {
		t.Fatal("docs/GO.md names no error")
	}
	for _, name := range documented {
		if !slices.Contains(has, name) {
			t.Errorf("docs/GO.md names %s, which the package lacks", name)
		}
	}
}
