package logsim

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// FuzzScenario: a file fails with its name and line, or is rewritten into one that has the same
// commands and passes as it stands.
func FuzzScenario(f *testing.F) {
	for _, name := range []string{"ack_waits_for_disk", "duplicate_promise", "hand_over", "late_accept"} {
		text, err := os.ReadFile("../../../consensus/testdata/" + name + ".txt")
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		if slices.ContainsFunc(strings.Fields(strings.Join(Commands(text), " ")), asksTooMuch) {
			return
		}
		first, err := RunScenario("file", text)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "file:") {
				t.Errorf("%q: %v", text, err)
			}
			return
		}
		again, err := RunScenario("file", first.Text)
		if err != nil || again.Differences != nil || !slices.Equal(Commands(first.Text), Commands(text)) {
			t.Errorf("%q is rewritten as %q, which gives %q, %v", text, first.Text, again.Differences, err)
		}
	})
}

// asksTooMuch reports whether an argument is so large that the scenario would take long.
func asksTooMuch(word string) bool {
	n, _ := strconv.Atoi(word)
	d, _ := time.ParseDuration(word)
	return n > 100 || d > 10*time.Second
}
