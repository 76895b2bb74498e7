package lock

import (
	"bytes"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// refusing turns a complaint of the scenario parser into a panic.
type refusing struct{ testing.TB }

func (refusing) Fatalf(format string, _ ...any) { panic(format) }

// commandOf returns nil if the parser or the encoder refuses the words.
func commandOf(t *testing.T, words []string) []byte {
	defer func() {
		if err, crashed := recover().(runtime.Error); crashed {
			t.Fatalf("%q: %v", words, err)
		}
	}()
	return appendCommand(refusing{t}, nil, words)
}

// FuzzScenarioCommand: each value in a command of a story counts, with all its digits. Otherwise a
// story would pass without testing what it says.
func FuzzScenarioCommand(f *testing.F) {
	seen := map[string]bool{}
	for _, path := range scenarios(f) {
		text, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if words := strings.Fields(line); len(words) > 2 && words[0] == "at" && !seen[words[2]] {
				seen[words[2]] = true
				f.Add(strings.Join(words[2:], " "))
			}
		}
	}
	f.Add("acquire c1 owner=1 wiat=5 lease=1 key=k")
	f.Add("keep c1 token=1 lease=1 lease=2 key=k")
	f.Add("identify c1 address=web-1 secret=op1 address")
	f.Fuzz(func(t *testing.T, line string) {
		words := strings.Fields(line)
		command := commandOf(t, words)
		if command == nil || len(line) > 200 { // the encoder may shorten a long text
			return
		}
		for i, word := range words {
			name, value, hasValue := strings.Cut(word, "=")
			others := []string{value + "x"}
			if n, err := strconv.ParseUint(value, 10, 64); err == nil {
				others = []string{strconv.FormatUint(n+1<<16, 10), strconv.FormatUint(n+1<<32, 10)}
			}
			for _, other := range others {
				changed := slices.Clone(words)
				if changed[i] = name + "=" + other; hasValue && bytes.Equal(commandOf(t, changed), command) {
					t.Errorf("%q means the same as %q", changed, words)
				}
			}
		}
	})
}
