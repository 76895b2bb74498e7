package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/storage"
)

// docs/internals/SPEC.md D21, D24: an unusable data directory gives exit code 1, its path and advice.
func TestDataDirectoriesThatAreRefused(t *testing.T) {
	for _, tc := range []struct {
		name  string
		make  func(t *testing.T, dir string)
		flags []string
		want  []string
	}{
		{"missing, and required", func(*testing.T, string) {}, []string{"--require-store"},
			[]string{"no store here", "--require-store"}},
		{"somebody else's", func(t *testing.T, dir string) { write(t, filepath.Join(dir, "photo.jpg"), "x") }, nil,
			[]string{"photo.jpg", "not part of a store"}},
		{"a file", func(t *testing.T, dir string) { write(t, dir, "x") }, nil,
			[]string{"data"}},
		{"a cluster's", makeClusterStore, nil,
			[]string{"cluster", "--cluster blue"}},
		{"damaged", damagedStore, nil,
			[]string{"no files were modified", "docs/STORAGE.md", "--grant-after"}},
		{"in use", func(t *testing.T, dir string) { serve(t, "--data-dir", dir) }, nil,
			[]string{"LOCK"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			tc.make(t, dir)
			before := contents(t, dir)
			args := append([]string{"serve", "--listen", "127.0.0.1:0", "--http=", "--data-dir", dir}, tc.flags...)
			code, _, stderr := outcome(t, command(args...))
			if code != exitFailure {
				t.Fatalf("exit code %d, %q", code, stderr)
			}
			last := stderr[strings.LastIndex(strings.TrimSpace(stderr), "\n")+1:]
			for _, want := range append(tc.want, "level=ERROR") {
				if !strings.Contains(last, want) {
					t.Errorf("no %q in %q", want, last)
				}
			}
			if after := contents(t, dir); tc.name != "in use" && after != before {
				t.Errorf("the directory was changed:\n%s\nto\n%s", before, after)
			}
		})
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func makeClusterStore(t *testing.T, dir string) {
	t.Helper()
	id := storage.Identity{Mode: storage.ModeCluster, Cluster: "blue", Node: 1}
	if err := storage.Create(dir, storage.Options{Identity: id}); err != nil {
		t.Fatal(err)
	}
}

// damagedStore flips a byte in a record that later records prove to be durable.
func damagedStore(t *testing.T, dir string) {
	t.Helper()
	s := serve(t, "--data-dir", dir)
	c := s.connect()
	for i := range 100 {
		must(t)(c.Ask(acquire(0, 60, uint64(i), strings.Repeat("k", 1+i))))
	}
	s.kill()
	changeLog(t, dir, func(log []byte) { log[2000] ^= 1 })
}

// changeLog modifies the newest log file of a closed store.
func changeLog(t *testing.T, dir string, change func(log []byte)) {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil || len(logs) == 0 {
		t.Fatalf("no log files: %v", err)
	}
	newest := logs[len(logs)-1]
	b, err := os.ReadFile(newest)
	if err != nil {
		t.Fatal(err)
	}
	change(b)
	write(t, newest, string(b))
}

// contents is the names and sizes of the files of a directory.
func contents(t *testing.T, dir string) string {
	t.Helper()
	var list strings.Builder
	names, _ := os.ReadDir(dir)
	for _, e := range names {
		info, err := e.Info()
		if err != nil {
			t.Fatal(err)
		}
		if e.Name() != "LOCK" {
			list.WriteString(e.Name() + " " + info.ModTime().String() + "\n")
		}
	}
	return list.String()
}

// docs/internals/SPEC.md D19: locks and the token counter survive a restart. With --memory they do not, but
// tokens still increase (docs/internals/SPEC.md D15).
func TestWhatARestartKeeps(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	for _, tc := range []struct {
		name  string
		store string
		want  byte
	}{
		{"on disk", "--data-dir=" + dir, 'T'},
		{"in memory", "--memory", 'A'},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := serve(t, tc.store)
			first := must(t)(s.connect().Ask(acquire(0, 600, 1, "k")))
			if kept := strings.Contains(s.Log.String(), "running with --memory"); kept != (tc.store == "--memory") {
				t.Fatalf("logged: %t", kept)
			}
			s.stop()
			s = serve(t, tc.store)
			c := s.connect()
			if got := must(t)(c.Ask(acquire(0, 600, 2, "k"))); got.Op != tc.want {
				t.Fatalf("got %+v, want %c", got, tc.want)
			}
			if got := must(t)(c.Ask(acquire(0, 600, 2, "other"))); got.Token <= first.Token {
				t.Fatalf("token %d after %d", got.Token, first.Token)
			}
			s.stop()
		})
	}
}

// docs/internals/SPEC.md D15: tokens start from the clock, even after a restart before the first grant.
func TestARestartBeforeTheFirstGrantKeepsWhereTokensBegin(t *testing.T) {
	dir := "--data-dir=" + filepath.Join(t.TempDir(), "data")
	began := uint64(time.Now().UnixMicro())
	s := serve(t, dir)
	s.stop()
	s = serve(t, dir)
	if got := must(t)(s.connect().Ask(acquire(0, 600, 1, "k"))); got.Token <= began {
		t.Fatalf("token %d, and the clock was at %d before", got.Token, began)
	}
	s.stop()
}

// docs/internals/SPEC.md D15: --token-floor lifts the first token of a new store.
func TestTokenFloor(t *testing.T) {
	s := serve(t, "--memory", "--token-floor", "9000000000000000000")
	if got := must(t)(s.connect().Ask(acquire(0, 60, 1, "k"))); got.Token != 9000000000000000001 {
		t.Fatalf("token %d", got.Token)
	}
}
