package module

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/kit/markdown"
	"ticketing/test/kit/need"
)

// leakCheck fails the package if a goroutine that was started during its tests outlives them.
const leakCheck = `package invoices

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m, goleak.IgnoreCurrent()) }
`

func TestTheDocumentedTestPassesInAnotherModuleAndLeaksNothing(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	clone, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	examples := markdown.Texts(read(t, "docs/GO.md"), "go", "test")
	if len(examples) != 1 {
		t.Fatalf("docs/GO.md has %d blocks that are marked as a test, want 1", len(examples))
	}
	dir := t.TempDir()
	write(t, filepath.Join(dir, "invoices_test.go"), examples[0])
	write(t, filepath.Join(dir, "main_test.go"), leakCheck)
	write(t, filepath.Join(dir, "go.sum"), read(t, "go.sum"))
	if err := os.Symlink(clone, filepath.Join(dir, "clone")); err != nil { // its path may contain spaces
		t.Fatal(err)
	}
	// The libraries come from the user's module cache, so that they are not compiled again. Downloads
	// must stay allowed: a new module reads the go.mod files of older versions, which our own build never fetches.
	env := append(os.Environ(), "GOFLAGS=-trimpath -mod=mod", "CGO_ENABLED=0", "GOWORK=off")
	run(t, dir, env, "go mod init example.org/invoices")
	run(t, dir, env, "go mod edit -require ticketing@v0.0.0 -replace ticketing=./clone")
	if out := run(t, dir, env, "go test -v -count=1 -vet=off ."); !strings.Contains(out, "--- PASS") {
		t.Errorf("no test ran:\n%s", out)
	}
}

// read returns a file of the clone.
func read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
