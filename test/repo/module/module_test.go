package module

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"ticketing/test/kit/need"
)

const (
	root = "../../.."
	host = "your.git.host"
	tag  = "v1.2.3"
)

// One file name that is invalid on some system, such as "nul", or two that differ
// only in case, would keep every Go tool from fetching the repository.
func TestTheTrackedFilesMakeAModuleZip(t *testing.T) {
	need.Slow(t)
	version := module.Version{Path: host + "/ticketing.git", Version: tag}
	if err := zip.CreateFromDir(io.Discard, version, copyTrackedFiles(t)); err != nil {
		t.Fatal(err)
	}
}

const program = `package main

import (
	"ticketing/client"
)

func main() { println(client.DefaultLease) }
`

func TestTheDocumentedReplaceDirectivesWork(t *testing.T) {
	need.Slow(t)
	repository := copyTrackedFiles(t)
	env := append(gitEnv(t, repository), goEnv(t)...)
	for _, line := range []string{"git init", "git add --force .", "git commit --message=release", "git tag " + tag} {
		run(t, repository, env, line)
	}
	commit := run(t, repository, env, "git rev-parse HEAD")
	for name, replacement := range map[string]string{
		"clone":  "../ticketing",
		"tag":    host + "/ticketing.git@" + tag,
		"commit": host + "/ticketing.git@" + commit,
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(filepath.Dir(repository), name)
			write(t, filepath.Join(dir, "main.go"), program)
			for _, line := range []string{"go mod init example", "go mod edit -replace ticketing=" + replacement, "go mod tidy", "go build"} {
				run(t, dir, env, line)
			}
		})
	}
}

// Go raises an application's libraries to the versions in our go.mod, whether or not it links the
// code that uses them. Empty stand-ins save the downloads; they do not change which version wins.
func TestAnApplicationKeepsItsVersionsOfTheLibrariesOfOurTests(t *testing.T) {
	need.Slow(t)
	ours, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	libraries := map[string]string{
		"github.com/jackc/pgx/v5":        "v5.7.1",
		"github.com/go-sql-driver/mysql": "v1.8.1",
		"github.com/chromedp/chromedp":   "v0.9.5",
		"github.com/chromedp/cdproto":    "v0.0.1",
	}
	dir := t.TempDir()
	goMod, imports := fmt.Sprintf("module example\nreplace ticketing => %q\n", ours), "package main\n"
	for library, version := range libraries {
		write(t, filepath.Join(dir, library, "go.mod"), "module "+library)
		write(t, filepath.Join(dir, library, "library.go"), "package library")
		goMod += fmt.Sprintf("require %s %s\nreplace %[1]s => ./%[1]s\n", library, version)
		imports += fmt.Sprintf("import _ %q\n", library)
	}
	write(t, filepath.Join(dir, "go.mod"), goMod)
	write(t, filepath.Join(dir, "imports.go"), imports)
	write(t, filepath.Join(dir, "main.go"), program)
	env := append(os.Environ(), goEnv(t)...)
	run(t, dir, env, "go mod tidy")
	for library, want := range libraries {
		if got := run(t, dir, env, "go list -m -f {{.Version}} "+library); got != want {
			t.Errorf("importing the client changes %s from %s to %s", library, want, got)
		}
	}
}

// copyTrackedFiles copies what git tracks, with uncommitted changes, to a new
// directory named ticketing.
func copyTrackedFiles(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "ticketing")
	names := run(t, root, nil, "git ls-files -z")
	for name := range strings.SplitSeq(strings.TrimSuffix(names, "\x00"), "\x00") {
		content, err := os.ReadFile(filepath.Join(root, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted, but not yet committed
		}
		if err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, name), string(content))
	}
	return dir
}

// gitConfig points the host name at a local repository, and forbids network
// access and background jobs.
const gitConfig = `
[url %q]
	insteadOf = https://%[2]s/ticketing
	insteadOf = https://%[2]s/ticketing.git
[protocol]
	allow = never
[protocol "file"]
	allow = always
[maintenance]
	auto = false
[core]
	attributesFile = /dev/null
	compression = 0
[pack]
	window = 0
[user]
	name = Test
	email = test@example.invalid
`

// gitEnv is this process's environment with gitConfig instead of the user's
// settings for git.
func gitEnv(t *testing.T, repository string) []string {
	config := filepath.Join(t.TempDir(), "gitconfig")
	write(t, config, fmt.Sprintf(gitConfig, fileURL(repository), host))
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "GIT_") })
	return append(env, "GIT_CONFIG_GLOBAL="+config, "GIT_CONFIG_NOSYSTEM=1")
}

// goEnv selects a temporary module cache, so that the made-up release does not
// end up in the user's. The user's cache serves as the first proxy for libraries.
func goEnv(t *testing.T) []string {
	setting := func(name string) string { return run(t, root, nil, "go env "+name) }
	return []string{
		"GOMODCACHE=" + t.TempDir(),
		"GOPROXY=" + fileURL(setting("GOMODCACHE")) + "/cache/download," + setting("GOPROXY"),
		"GOPRIVATE=" + host, "GONOPROXY=" + host, "GOVCS=*:git", "GOSUMDB=off",
		"GOFLAGS=-modcacherw -trimpath -buildvcs=false", "CGO_ENABLED=0", "GOWORK=off", "GOTOOLCHAIN=local",
	}
}

func fileURL(path string) string { return (&url.URL{Scheme: "file", Path: path}).String() }

// run runs a command line that must succeed, and returns its output.
func run(t *testing.T, dir string, env []string, line string) string {
	t.Helper()
	words := strings.Fields(line)
	var stderr strings.Builder
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, env, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", line, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func write(t *testing.T, file, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
}
