package guard

import (
	"os"
	"strings"
	"testing"
)

// FuzzStat: whatever a process calls itself, its other fields are found.
func FuzzStat(f *testing.F) {
	text, err := os.ReadFile("/proc/self/stat")
	if err != nil {
		f.Fatal(err)
	}
	fields := string(text[strings.LastIndexByte(string(text), ')'):])
	want, ok := parseStat(7, string(text))
	if !ok || want.parent != os.Getppid() {
		f.Fatalf("%q is read as %+v, %v", text, want, ok)
	}
	for _, name := range []string{"sleep", "a) T 1 1 (b", "\n", ""} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		parseStat(7, name) // a file that was cut short must not cause a panic
		if got, _ := parseStat(7, "7 ("+name+fields); got != want {
			t.Errorf("with the name %q: %+v, want %+v", name, got, want)
		}
	})
}
