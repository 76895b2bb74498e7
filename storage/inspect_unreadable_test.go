package storage

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// An operator who is told that there is no store may create a new one in place of the one that could not be read.
func TestInspectDoesNotTakeAnUnreadableDirectoryForAnEmptyOne(t *testing.T) {
	notADirectory := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(notADirectory, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Inspect(notADirectory, Options{})
	if !errors.Is(err, syscall.ENOTDIR) || errors.Is(err, ErrMissing) {
		t.Errorf("got %v, want the error of the file system", err)
	}
}
