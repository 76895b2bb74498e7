package recovery

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const javaRoot = "../../../.."

type javaBug struct {
	name, scenario string
	file, source   string // the file's base name, and its text with the bug
}

func plantJavaBugs(t *testing.T) (bugs []javaBug) {
	text, err := os.ReadFile("bugs/java.txt")
	if err != nil {
		t.Fatal(err)
	}
	format := regexp.MustCompile(`^(\S+)\nabout .+\ncaught 0 (\S+)\nin (\S+)\n- (.+)\n\+ ?(.*)\n$`)
	for _, entry := range strings.Split(string(text), "\nbug ")[1:] {
		found := format.FindStringSubmatch(entry)
		if found == nil {
			t.Fatalf("%q does not match %v", entry, format)
		}
		name, scenario, file, right, wrong := found[1], found[2], found[3], found[4], found[5]
		source, err := os.ReadFile(filepath.Join(javaRoot, file))
		if n := strings.Count(string(source), right); err != nil || n != 1 {
			t.Fatalf("bug %s: %s must have %q once, and has it %d times (%v)", name, file, right, n, err)
		}
		bugs = append(bugs, javaBug{name, scenario, filepath.Base(file), strings.Replace(string(source), right, wrong, 1)})
	}
	return bugs
}

func TestEveryBugOfJavaFits(t *testing.T) {
	if len(plantJavaBugs(t)) == 0 {
		t.Error("there are no bugs")
	}
}
