package lint

import (
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

var unpackedManual = flag.String("manual", "", "check the manual in this `directory` of an unpacked package, instead of a new copy")

func TestThePackagedManual(t *testing.T) {
	need.Slow(t)
	manual := readDirectory(t, manualDirectory(t))
	for _, finding := range slices.Concat(checkLinks(manual), checkReleasedAnchors(manual)) {
		t.Error(finding)
	}
	// The check of links would also pass if the copy had lost them all.
	for _, c := range []struct{ page, want string }{
		{"README.md", "](docs/CONCEPTS.md"},
		{"docs/ANSIBLE.md", " (`deploy/ansible/playbook.yaml`)"},
		{"docs/internals/ARCHITECTURE.md", "| `consensus` |"},
	} {
		if !strings.Contains(string(manual.files[c.page]), c.want) {
			t.Errorf("%s lacks %q", c.page, c.want)
		}
	}
}

// manualDirectory returns the directory of -manual, or else makes the copy that a package would get.
func manualDirectory(t *testing.T) string {
	if *unpackedManual != "" {
		return *unpackedManual
	}
	if runtime.GOOS != "linux" {
		need.Capability(t, "Linux, where the packages are built")
	}
	dir := filepath.Join(t.TempDir(), "manual")
	if out, err := exec.Command("../../../deploy/packaging/manual", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

func readDirectory(t *testing.T, dir string) *tree {
	files := map[string][]byte{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		files[name], err = os.ReadFile(filepath.Join(dir, name))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return &tree{root: dir, files: files}
}
