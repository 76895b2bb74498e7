package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// freeze copies the working tree at root to the directory tree, unless an earlier run has. Edits
// then do not disturb a run, and a mutant that writes to its working directory does no harm.
func freeze(root, tree string) error {
	if _, err := os.Stat(tree); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	names, err := output(root, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return err
	}
	partial, err := os.MkdirTemp(filepath.Dir(tree), "partial")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	for name := range strings.SplitSeq(strings.TrimSuffix(names, "\x00"), "\x00") {
		if err := copyFile(filepath.Join(root, name), filepath.Join(partial, name)); err != nil {
			return err
		}
	}
	return os.Rename(partial, tree)
}

// copyFile skips a file that was deleted since the last commit.
func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o644)
}
