package mutation

import (
	"io/fs"
	"reflect"
	"strings"
	"testing"
)

// FuzzBugFile: an error names its line, and neither indentation nor Windows line ends change a bug.
func FuzzBugFile(f *testing.F) {
	text, err := fs.ReadFile(bugFiles, "bugs/leadership.txt")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(text))
	f.Add("always\nin p T\nimport os\n- int\n+ x")
	f.Fuzz(func(t *testing.T, text string) {
		bugs, err := parse("file", text)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "file:") {
				t.Errorf("%q: %v", text, err)
			}
			return
		}
		if again, err := parse("file", strings.ReplaceAll(text, "\n", "\r\n ")); !reflect.DeepEqual(again, bugs) {
			t.Errorf("%q is %+v, but with other white space %+v, %v", text, bugs, again, err)
		}
	})
}
