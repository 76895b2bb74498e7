package release

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/test/need"
)

func TestVersionsFollowCommitsAndTags(t *testing.T) {
	r := newRepository(t)
	r.want("deploy/packaging/version", "0~git20261217113619."+r.commit())
	r.run("git commit -q --allow-empty -m 'in the same second'; git tag not-a-release")
	second := "0~git20261217113620." + r.commit()
	r.want("deploy/packaging/version", second)
	r.want("git tag v1.2.3; deploy/packaging/version", "1.2.3")
	r.want("echo >>CHANGELOG.md; deploy/packaging/version", second+"+dirty")
	t.Run("below every release", func(t *testing.T) {
		if err := exec.Command(need.Program(t, "dpkg"), "--compare-versions", second, "lt", "0.0.0~rc1").Run(); err != nil {
			t.Errorf("dpkg disagrees about %s: %v", second, err)
		}
	})
}

func TestReleaseMakesNotesAndTag(t *testing.T) {
	const notes = "# ticketd 1.2.3\n\n### Added\n\n- New."
	r := newRepository(t)
	if _, err := r.try("BUILD_STATUS=1 deploy/release 1.2.3"); err == nil {
		t.Fatal("a failed build was released")
	}
	r.want("git tag", "")
	for _, version := range []string{"1.2.3", "v1.2.3", ""} { // repeating it changes nothing
		r.run("deploy/release " + version)
		r.want("git describe --dirty; git log --format=%s", "v1.2.3\nRelease 1.2.3\nfirst")
		r.want("cat dist/built", "1.2.3 amd64 arm64")
		r.want("cat dist/wheel", "1.2.3")
		r.want("cat dist/npm", "1.2.3")
		r.want("cat dist/jars", "1.2.3")
		r.want("cat dist/NOTES.md", notes)
		r.want("git tag --format='%(contents)'", notes)
		r.want("cd dist; LC_ALL=C sha256sum -c SHA256SUMS", "NOTES.md: OK\nbuilt: OK\njars: OK\nnpm: OK\nwheel: OK")
	}
}

func TestAReleaseHasTheNotesOfItsCandidates(t *testing.T) {
	r := newRepository(t)
	for _, version := range []string{"1.2.3-rc1", "1.2.3"} {
		r.run("deploy/release " + version)
		r.want("deploy/packaging/version", version)
		r.want("tail -n 1 dist/NOTES.md", "- New.")
	}
}

func TestReleaseWithoutVersionOnlyBuilds(t *testing.T) {
	r := newRepository(t)
	r.run("deploy/release")
	r.want("git tag; git status --porcelain; git log --format=%s", "first")
	r.want("tail -n 1 dist/NOTES.md", "- New.")
}

func TestReleaseRefusesMistakes(t *testing.T) {
	for script, want := range map[string]string{
		"deploy/release 8f22b58":                     "not a version",
		"touch new.go; deploy/release 1.2.3":         "uncommitted changes",
		"deploy/release 1.2.3; deploy/release 1.2.4": "nothing under Unreleased",

		"git tag v1.2.3; git commit --allow-empty -m next; deploy/release 1.2.3": "belongs to another commit",
	} {
		if out, err := newRepository(t).try(script); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: got %v and %q, want a failure with %q", script, err, out, want)
		}
	}
}

func TestGoInstallShowsTheCommit(t *testing.T) {
	r := newRepository(t)
	r.write("go.mod", "module ticketing\n\ngo 1.26.0\n")
	r.write("cmd/show/main.go", `package main; import "ticketing/cmd/internal/build"; func main() { print(build.Version()) }`)
	r.run("git add .; git commit -qm program; GOBIN=$PWD/bin go install -buildvcs=auto ./cmd/...")
	r.want("bin/show", r.commit())
}

func TestReleasedServerRefusesAClockBeforeItsBuild(t *testing.T) {
	dir := t.TempDir()
	compile := exec.Command(projectRoot+"/deploy/packaging/compile", "1.2.3", dir)
	compile.Env = append(os.Environ(), "SOURCE_DATE_EPOCH=7258118400") // in 2200
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, filepath.Join(dir, "ticketd"), "serve", "--memory", "--listen=127.0.0.1:0", "--http=").CombinedOutput()
	if err == nil || ctx.Err() != nil || !strings.Contains(string(out), "before the build date") {
		t.Errorf("got %v, want a refusal\n%s", err, out)
	}
}
