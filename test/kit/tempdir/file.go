package tempdir

import (
	"os"
	"path/filepath"
	"testing"
)

// PrivateFile returns the path of a temporary file with text. Only its owner can read it, as suits a secret.
func PrivateFile(t testing.TB, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
