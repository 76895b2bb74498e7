package historytest

import (
	"os"
	"reflect"
	"strings"
	"testing"
)

// FuzzLine: white space between the words of a request does not matter.
func FuzzLine(f *testing.F) {
	text, err := os.ReadFile("../../../../jepsen/checker/testdata/requests.txt")
	if err != nil {
		f.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if _, err := Line(line); err == nil {
			f.Add(line)
		}
	}
	for _, answer := range []string{"A 1 2", "G 1 k 2 3 pinned", "I 1"} {
		for end := range len(answer) {
			f.Add("1 2 3 k I = " + answer[:end]) // an answer that is cut short must not panic
		}
	}
	f.Fuzz(func(t *testing.T, line string) {
		op, err := Line(line)
		again, againErr := Line(" " + strings.Join(strings.Fields(line), "\t "))
		if (err == nil) != (againErr == nil) || err == nil && (op.Kind == "" || !reflect.DeepEqual(again, op)) {
			t.Errorf("%q is %+v, %v, but with other spaces %+v, %v", line, op, err, again, againErr)
		}
	})
}
