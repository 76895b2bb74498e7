package release

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/internal/release"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestVersionsFollowCommitsAndTags(t *testing.T) {
	r, number := newRepository(t), release.Number()
	r.want("deploy/packaging/version", number+"~git20261217113619."+r.commit())
	r.run("git commit -q --allow-empty -m 'in the same second'; git tag not-a-release; git tag v0.0.1")
	second := number + "~git20261217113620." + r.commit()
	r.want("deploy/packaging/version", second)
	r.want("git tag v"+number+"; deploy/packaging/version", number)
	r.want("echo >>CHANGELOG.md; deploy/packaging/version", second+"+dirty")
	t.Run("above the last release, and below the next", func(t *testing.T) {
		for relation, other := range map[string]string{"gt": cluster.LastRelease.Name, "lt": number + "~rc1"} {
			if err := exec.Command(need.Program(t, "dpkg"), "--compare-versions", second, relation, other).Run(); err != nil {
				t.Errorf("dpkg denies %s %s %s: %v", second, relation, other, err)
			}
		}
	})
}

func TestTheTrialsUpgradeFromTheLastRelease(t *testing.T) {
	r := newRepository(t)
	script := "'" + require.Value(filepath.Abs(projectRoot)) + "/deploy/trials/last-release' "
	r.want(script+"number", cluster.LastRelease.Name)
	// Our own clone may be too shallow to have the commit.
	if out, err := r.try("GIT_DIR=$PWD/.git " + script + "commit"); err == nil || !strings.Contains(out, "git fetch origin "+cluster.LastRelease.Commit) {
		t.Errorf("in a clone without the commit: got %v and %q", err, out)
	}
}

// To awk and sort, 1.10.0 may be the same as 1.1.0, or come before 1.9.0.
func TestAReleaseIsNotTakenForOneWithASimilarNumber(t *testing.T) {
	r := newRepository(t)
	r.write("CHANGELOG.md", "## Unreleased\n\n- New.\n\n## 1.9.0\n\n- Last.\n\n## 1.1.0\n\n- Old.\n")
	r.run("git commit -qam notes; git tag v1.1.0; git tag v1.9.0; deploy/release 1.10.0")
	r.want("cat dist/NOTES.md", "# ticketd 1.10.0\n\n- New.")
	r.want("git tag v1.9.1; deploy/packaging/version", "1.10.0")
}

func TestAnArchiveWithoutGitHasAVersionAndADate(t *testing.T) {
	r := newRepository(t)
	r.run("mkdir archive; git archive HEAD | tar -xC archive")
	r.want("archive/deploy/packaging/version", release.Number())
	r.want("archive/deploy/packaging/date", r.run("deploy/packaging/date"))
}

func TestThePackagesAgreeOnTheNumber(t *testing.T) {
	r := newRepository(t)
	if changes := r.run("deploy/packaging/set-version " + release.Number() + "; git diff --unified=0"); changes != "" {
		t.Errorf("run deploy/packaging/set-version %s, which changes this:\n%s", release.Number(), changes)
	}
	// That shows nothing about a copy that the script no longer finds.
	r.run("deploy/packaging/set-version 987.6.5")
	r.want("grep -LF 987.6.5 "+strings.Join(filesWithTheNumber, " ")+" || true", "")
	if out, err := r.try("deploy/packaging/set-version 1.2"); err == nil || !strings.Contains(out, "usage") {
		t.Errorf("a number with two parts: got %v and %q", err, out)
	}
}

func TestReleaseMakesNotesAndTag(t *testing.T) {
	need.Slow(t)
	const notes = "# ticketd 1.2.3\n\n### Added\n\n- New."
	r := newRepository(t)
	if _, err := r.try("BUILD_STATUS=1 deploy/release 1.2.3"); err == nil {
		t.Fatal("a failed build was released")
	}
	r.want("git tag", "")
	for _, version := range []string{"1.2.3", "v1.2.3", ""} { // repeating it changes nothing
		r.run("deploy/release " + version)
		r.want("git describe --dirty; git log --format=%s", "v1.2.3\nRelease 1.2.3\nfirst")
		r.want("git show v1.2.3:internal/release/VERSION", "1.2.3")
		r.want("cat dist/built", "1.2.3 linux_amd64 linux_arm64 darwin_amd64 darwin_arm64")
		r.want("cat dist/tools", "1.2.3 dist linux_amd64 linux_arm64 darwin_amd64 darwin_arm64")
		r.want("cat dist/wheel", "1.2.3")
		r.want("cat dist/npm", "1.2.3")
		r.want("cat dist/jars", "1.2.3")
		r.want("cat dist/NOTES.md", notes)
		r.want("git tag --format='%(contents)'", notes)
		r.want("cd dist; LC_ALL=C sha256sum -c SHA256SUMS", "NOTES.md: OK\nbuilt: OK\njars: OK\nnpm: OK\ntools: OK\nwheel: OK")
	}
}

func TestOnlySomeArchitecturesHaveMacOS(t *testing.T) {
	r := newRepository(t)
	r.run("ARCHES='riscv64 arm64' deploy/release 1.2.3")
	r.want("cat dist/built", "1.2.3 linux_riscv64 linux_arm64 darwin_arm64")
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

func TestAReleaseKeepsItsNotesInACloneWithoutItsTag(t *testing.T) {
	r := newRepository(t)
	r.run("deploy/release 1.2.3; git tag -d v1.2.3; deploy/release")
	r.want("tail -n 1 dist/NOTES.md", "- New.")
	r.run("deploy/release 1.2.3")
	r.want("git describe --dirty; git log --format=%s", "v1.2.3\nRelease 1.2.3\nfirst")
}

func TestAFailedReleaseCanBeRevertedAndMadeAgain(t *testing.T) {
	r := newRepository(t)
	r.run("! BUILD_STATUS=1 deploy/release 1.2.3")
	r.run("git revert --no-edit HEAD; git commit --allow-empty -m fix; deploy/release 1.2.3")
	r.want("git describe; git log -2 --format=%s", "v1.2.3\nRelease 1.2.3\nfix")
}

func TestReleaseRefusesMistakes(t *testing.T) {
	need.Slow(t)
	for script, want := range map[string]string{
		"deploy/release 8f22b58":                     "not a version",
		"touch new.go; deploy/release 1.2.3":         "uncommitted changes",
		"deploy/release 1.2.3; deploy/release 1.2.4": "nothing under Unreleased",

		"git tag v1.2.3; git commit --allow-empty -m next; deploy/release 1.2.3": "belongs to another commit",

		"deploy/release 1.2.3; git tag -d v1.2.3; git commit --allow-empty -m next; deploy/release 1.2.3": "already has 1.2.3",

		"deploy/release 1.0.0": "already has 1.0.0",
	} {
		if out, err := newRepository(t).try(script); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: got %v and %q, want a failure with %q", script, err, out, want)
		}
	}
}

func TestGoInstallShowsTheNumberAndTheCommit(t *testing.T) {
	need.Slow(t)
	r := newRepository(t)
	r.write("go.mod", "module ticketing\n\ngo 1.27.0\n")
	r.write("cmd/show/main.go", `package main; import "ticketing/cmd/internal/build"; func main() { print(build.Version()) }`)
	r.run("git add .; git commit -qm program")
	const show = "GOBIN=$PWD/bin go install -buildvcs=auto ./cmd/...; bin/show"
	r.want(show, release.Number()+"+"+r.commit())
	r.want("rm -rf .git; "+show, release.Number())
}

func TestReleasedServerRefusesAClockBeforeItsBuild(t *testing.T) {
	need.Slow(t)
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
