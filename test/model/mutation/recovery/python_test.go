package recovery

import (
	_ "embed"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

//go:embed bugs/python.txt
var pythonBugFile string

// pythonBug has the text of a file in client/python/src, with the bug in it.
type pythonBug struct{ name, scenario, file, text string }

const pythonSource = "../../../../client/python/src"

func plantPythonBugs(t *testing.T) (bugs []pythonBug) {
	shape := regexp.MustCompile(`^(\S+)\nabout .+\ncaught 0 (\S+)\nin client/python/src/(\S+)\n- (.+)\n\+ (.+)\n$`)
	for _, entry := range strings.Split(pythonBugFile, "\nbug ")[1:] {
		found := shape.FindStringSubmatch(entry)
		if found == nil {
			t.Fatalf("bugs/python.txt has a malformed bug:\n%s", entry)
		}
		name, scenario, file, right, wrong := found[1], found[2], found[3], found[4], found[5]
		text, err := os.ReadFile(filepath.Join(pythonSource, file))
		if n := strings.Count(string(text), right); n != 1 {
			t.Fatalf("bug %s: %q occurs %d times in %s (%v)", name, right, n, file, err)
		}
		bugs = append(bugs, pythonBug{name, scenario, file, strings.Replace(string(text), right, wrong, 1)})
	}
	return bugs
}

func TestEveryBugOfPythonFits(t *testing.T) {
	if len(plantPythonBugs(t)) == 0 {
		t.Error("there are no bugs")
	}
}
