// Package prototest has what the tests of wire 2 and wire 3 share. It is not part of the Go API.
package prototest

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

// Rand returns a generator seeded by need.Seed.
func Rand(t *testing.T) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(need.Seed(t), 0))
}

// Golden reads the frames in testdata/frames.txt of the package under test, by
// their names.
func Golden(t *testing.T) map[string][]byte {
	t.Helper()
	return GoldenIn(t, "testdata/frames.txt")
}

// GoldenIn is Golden for another file of that form.
func GoldenIn(t *testing.T, file string) map[string][]byte {
	t.Helper()
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	golden := map[string][]byte{}
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, "#") || strings.TrimSpace(line) == "" {
			continue
		}
		fields := strings.Split(line, "|")
		wire, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSpace(fields[1]), " ", ""))
		if err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		name := strings.TrimSpace(fields[0])
		if golden[name] != nil {
			t.Fatalf("%q stands there twice", name)
		}
		golden[name] = wire
	}
	return golden
}

// Name is a test vector for the mapping of names to keys.
type Name struct {
	About string
	Name  string
	Key   string // empty if the name is refused
}

// Names reads proto/testdata/names.json, from any package of the module.
func Names(t *testing.T) []Name {
	t.Helper()
	const file = "proto/testdata/names.json"
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, file))
	for err != nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		data, err = os.ReadFile(filepath.Join(dir, file))
	}
	if err != nil {
		t.Fatal(err)
	}
	var rows []struct {
		About, Text, Key string
		Repeat           int
	}
	if err := json.Unmarshal(data, &rows); err != nil || len(rows) == 0 {
		t.Fatalf("%s has %d vectors: %v", file, len(rows), err)
	}
	var names []Name
	for _, r := range rows {
		names = append(names, Name{About: r.About, Name: strings.Repeat(r.Text, r.Repeat), Key: r.Key})
	}
	return names
}

// EqualBytes requires got to be want.
func EqualBytes(t *testing.T, got, want []byte) {
	t.Helper()
	if !bytes.Equal(got, want) {
		t.Errorf("got  %x\nwant %x", got, want)
	}
}

// MustPanic requires f to panic with a message that calls it a bug.
func MustPanic(t *testing.T, f func()) {
	t.Helper()
	defer func() {
		t.Helper()
		if msg, _ := recover().(string); !strings.HasPrefix(msg, "BUG: ") {
			t.Errorf("panic %q, want BUG", msg)
		}
	}()
	f()
}
