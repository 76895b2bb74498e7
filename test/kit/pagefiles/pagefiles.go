// Package pagefiles runs the files that a page of the manual shows: as they are written, and with a rule edited out.
package pagefiles

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"ticketing/test/kit/markdown"
	"ticketing/test/kit/require"
)

// Files maps the name of a file to its text.
type Files = map[string]string

// fileComment matches the first comment of a marked block, which names its file.
var fileComment = regexp.MustCompile(`^(?:#!.*\n)?(?:#|//|--) (\S+)\n`)

// Read returns the blocks of a page that have this mark. Each must name a file of its own in its first comment.
func Read(page, mark string) (Files, error) {
	text, err := os.ReadFile(page)
	if err != nil {
		return nil, err
	}
	found := Files{}
	for _, b := range markdown.Blocks(string(text)) {
		if m := fileComment.FindStringSubmatch(b.Text); m != nil && b.Mark == mark {
			found[m[1]] = b.Text
		}
	}
	if marked := strings.Count(string(text), " "+mark+"\n"); marked != len(found) {
		return nil, fmt.Errorf("%s has %d marked blocks, but they name %d files", page, marked, len(found))
	}
	return found, nil
}

// ReadWithExamples adds the files of a folder to those of Read. Each has the name that its first comment gives it,
// because the packaged manual cannot have a file such as .gitlab-ci.yml.
func ReadWithExamples(page, mark, folder string) (Files, error) {
	found, err := Read(page, mark)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		path := filepath.Join(folder, entry.Name())
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		m := fileComment.FindStringSubmatch(string(text))
		if m == nil || found[m[1]] != "" {
			return nil, fmt.Errorf("%s must name a file of its own in its first comment", path)
		}
		found[m[1]] = string(text)
	}
	return found, nil
}

// Save writes the files into dir, beside a copy of the drivers in the caller's testdata.
func Save(dir string, files Files) error {
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		return err
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			return err
		}
	}
	return nil
}

// An Edit replaces every occurrence of a text in one file. It is an alias so that vet accepts literals without field names.
type Edit = struct{ File, Old, New string }

// Edited returns an edited copy. An edit that matches nothing fails the test, which it would make meaningless.
func Edited(t *testing.T, files Files, edits ...Edit) Files {
	t.Helper()
	edited := maps.Clone(files)
	for _, e := range edits {
		if !strings.Contains(edited[e.File], e.Old) {
			t.Fatalf("%s no longer contains %q; adapt the test", e.File, e.Old)
		}
		edited[e.File] = strings.ReplaceAll(edited[e.File], e.Old, e.New)
	}
	return edited
}

// CheckTwice requires check to pass without an edit, and to fail with each of the mutations.
// check returns an error if the rule was broken, and fails the test for any other trouble.
func CheckTwice(t *testing.T, check func(*testing.T, ...Edit) error, mutations ...Edit) {
	t.Run("as written", func(t *testing.T) {
		t.Parallel()
		require.NoError(t, check(t))
	})
	for i, mutation := range mutations {
		t.Run(fmt.Sprint("mutation ", i+1), func(t *testing.T) {
			t.Parallel()
			err := check(t, mutation)
			if err == nil {
				t.Fatalf("the check passes even with this edit: %q", mutation)
			}
			t.Log("fails as it should:", err)
		})
	}
}
