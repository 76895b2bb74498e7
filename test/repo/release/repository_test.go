package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

const projectRoot = "../../.."

// filesWithTheNumber are the source of the release's number, and its copies.
var filesWithTheNumber = []string{
	"internal/release/VERSION", "client/python/src/ticketlock/__init__.py", "client/java/pom.xml",
	"client/typescript/package.json", "client/typescript/package-lock.json",
	"docs/JAVA.md", "docs/PYTHON.md", "docs/SHEDLOCK.md", "docs/SPRING.md", "docs/TYPESCRIPT.md",
}

// repository is a temporary git repository. All its commits have the same time.
type repository struct {
	t   *testing.T
	dir string
}

// newRepository commits the release scripts, with stand-ins for those that compile.
func newRepository(t *testing.T) repository {
	need.Program(t, "git")
	r := repository{t, t.TempDir()}
	for _, name := range append([]string{
		".gitignore", "deploy/release", "deploy/packaging/version", "deploy/packaging/set-version", "deploy/packaging/date",
		"cmd/internal/build/build.go", "internal/release/release.go",
	}, filesWithTheNumber...) {
		text, err := os.ReadFile(filepath.Join(projectRoot, name))
		if err != nil {
			t.Fatal(err)
		}
		r.write(name, string(text))
	}
	r.write("deploy/packaging/build", "#!/bin/sh\nrm -rf dist; mkdir dist; echo \"$@\" >dist/built; exit ${BUILD_STATUS:-0}\n")
	r.write("deploy/packaging/tools", "#!/bin/sh\necho \"$@\" >dist/tools\n")
	r.write("deploy/packaging/sbom", "#!/bin/sh\n")
	r.write("deploy/packaging/wheel", "#!/bin/sh\necho \"$@\" >dist/wheel\n")
	r.write("deploy/packaging/npm", "#!/bin/sh\necho \"$@\" >dist/npm\n")
	r.write("deploy/packaging/jars", "#!/bin/sh\necho \"$@\" >dist/jars\n")
	r.write("CHANGELOG.md", "# Changelog\n\n## Unreleased\n\n### Added\n\n- New.\n\n## 1.0.0\n\n- Old.\n")
	r.run("git init -q; git config user.name test; git config user.email test@example.invalid; git add .; git commit -qm first")
	return r
}

func (r repository) write(name, text string) {
	r.t.Helper()
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		r.t.Fatal(err)
	}
}

func (r repository) try(script string) (string, error) {
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = r.dir
	// In a git hook, the environment points to the developer's own repository.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "GIT_") })
	cmd.Env = append(cmd.Env, "GIT_CONFIG_GLOBAL=/dev/null", "GIT_COMMITTER_DATE=2026-12-17T13:36:19+02:00", "ARCHES=")
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (r repository) run(script string) string {
	r.t.Helper()
	out, err := r.try(script)
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

func (r repository) want(script, want string) {
	r.t.Helper()
	if got := r.run(script); got != want {
		r.t.Errorf("%s: got %q, want %q", script, got, want)
	}
}

func (r repository) commit() string { return r.run("git rev-parse HEAD")[:7] }
