package recovery

import (
	_ "embed"
	"os"
	"regexp"
	"strings"
	"testing"
)

//go:embed bugs/typescript.txt
var typeScriptBugFile string

// typeScriptBug has the text of a source file without the bug, and with it.
type typeScriptBug struct{ name, scenario, file, sound, faulty string }

func loadTypeScriptBugs(t *testing.T) (bugs []typeScriptBug) {
	format := regexp.MustCompile(`^bug (\S+)\nabout .+\ncaught 0 (\S+)\nin (\S+)\n- (.+)\n\+ ?(.*)\n?$`)
	for _, text := range strings.Split(typeScriptBugFile, "\n\n")[1:] {
		found := format.FindStringSubmatch(text)
		if found == nil {
			t.Fatalf("this does not match %v:\n%s", format, text)
		}
		name, scenario, file, old, replacement := found[1], found[2], found[3], found[4], found[5]
		source, err := os.ReadFile("../../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(string(source), old); n != 1 {
			t.Fatalf("bug %s: %q occurs %d times in %s", name, old, n, file)
		}
		bugs = append(bugs, typeScriptBug{name, scenario, file, string(source), strings.Replace(string(source), old, replacement, 1)})
	}
	return bugs
}

func TestEveryBugOfTypeScriptFits(t *testing.T) {
	if len(loadTypeScriptBugs(t)) == 0 {
		t.Error("there are no bugs")
	}
}
