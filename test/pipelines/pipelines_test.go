//go:build pipelines

package pipelines

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ticketing/test/cluster"
	"ticketing/test/markdown"
	"ticketing/test/pagefiles"
	"ticketing/test/require"
)

const page = "../../docs/CI.md"

// ownCommand stands for each of the reader's commands. It records how it was called.
const ownCommand = `#!/bin/sh
echo "$0" "$@" ${CUDA_VISIBLE_DEVICES-} "$TICKET_NOTE" >>"$JOURNAL"
`

// ciSystem has the shell commands that imitate a CI system for pull request 12.
type ciSystem struct {
	name     string
	lint     string // empty if the other commands check the file
	open     string
	close    string
	holderID string
	note     string // how the note of each job begins
}

const (
	act = "ACT_DISABLE_VERSION_CHECK=1 act --platform self-hosted=-self-hosted --no-cache-server --container-daemon-socket - " +
		"--env GITHUB_REPOSITORY=acme/shop --eventpath event.json "
	// gitlab-ci-local checks the file against GitLab's schema before each run.
	gitLab  = "gitlab-ci-local --shell-isolation --variable CI_MERGE_REQUEST_IID=12 "
	jenkins = "groovy jenkins.groovy "
)

var ciSystems = []ciSystem{
	{
		name:     "GitHub Actions",
		lint:     "actionlint",
		open:     act + "pull_request",
		close:    act + "pull_request_target",
		holderID: "acme/shop/12",
		note:     "https://github.com/acme/shop/actions/runs/",
	},
	{
		name:     "GitLab CI",
		open:     gitLab,
		close:    gitLab + "free-staging",
		holderID: "acme/shop/12",
		note:     "https://ci.example",
	},
	{
		name:     "Jenkins",
		open:     "JOB_NAME=shop/PR-12 BUILD_URL=https://ci.example/1/ " + jenkins + "Jenkinsfile",
		close:    "SOURCE_PROJECT_FULL_NAME=shop/PR-12 " + jenkins + "ci/free-staging.Jenkinsfile",
		holderID: "shop/PR-12",
		note:     "https://ci.example/1/",
	},
}

// startServer follows the page, and returns the clients' secrets directory. The server has been restarted
// with a waiting period of hours, which must not delay any job.
func startServer(t *testing.T) (secrets string) {
	text := strings.ReplaceAll(string(require.Value(os.ReadFile(page))), "locks.example", "localhost")
	lines := strings.Split(strings.TrimSpace(strings.Join(markdown.Texts(text, "sh", "ci-server"), "")), "\n")
	if len(lines) != 3 {
		t.Fatalf("want the commands for the certificates, the first start and the restart, got %q", lines)
	}
	dir := t.TempDir()
	shell(t, dir, nil, lines[0])
	first := cluster.StartServer(t, pagefiles.Command(dir, nil, strings.Fields(lines[1])...))
	require.NoError(t, first.Stop())
	cluster.StartServer(t, pagefiles.Command(dir, nil, strings.Fields(lines[2])...))
	return filepath.Join(dir, "ticketd-secrets/clients")
}

// newRepository returns a git repository with the page's files, in which only the path of the secrets differs.
func newRepository(t *testing.T, secrets string) (dir string) {
	files := require.Value(pagefiles.Read(page, "ci-file"))
	for name, text := range files {
		files[name] = strings.ReplaceAll(text, "/etc/ticket/secrets", secrets)
	}
	for _, name := range []string{"test-gpu", "deploy", "test-staging"} {
		files[name] = ownCommand
	}
	files["event.json"] = `{"number": 12, "pull_request": {"number": 12}}`
	files[".github/actionlint.yaml"] = "self-hosted-runner:\n  labels: [gpu]\n"
	dir = t.TempDir()
	require.NoError(t, pagefiles.Save(dir, files))
	shell(t, dir, nil, `git init -q -b main; git remote add origin https://ci.example/acme/shop.git
git add .; git -c user.name=test -c user.email=test@ci.example commit -qm test`)
	return dir
}

func shell(t *testing.T, dir string, env []string, script string) (output string) {
	t.Helper()
	return require.Result[string](t)(pagefiles.Output(pagefiles.Command(dir, env, "sh", "-ec", script)))
}

// holderOfStaging returns the lock's note, or "" if the key is free.
func holderOfStaging(t *testing.T, secrets string) string {
	var state struct{ Holder struct{ Note string } }
	require.NoError(t, json.Unmarshal([]byte(shell(t, secrets, nil, "ticket inspect staging --json --secrets-dir .")), &state))
	return state.Holder.Note
}

func TestAPullRequestIsTestedDeployedAndClosed(t *testing.T) {
	for _, system := range ciSystems {
		t.Run(system.name, func(t *testing.T) {
			secrets := startServer(t)
			dir := newRepository(t, secrets)
			// Only two GPUs are left, so both jobs of the matrix must get those.
			shell(t, secrets, nil, `for gpu in 0 2 3 4 5 6; do ticket acquire "gpu/$(hostname)/$gpu" --lease 1h --secrets-dir .; done`)
			home := t.TempDir()
			journal := filepath.Join(home, "journal")
			env := []string{"HOME=" + home, "JOURNAL=" + journal}

			shell(t, dir, env, system.lint)
			t.Log(shell(t, dir, env, system.open))
			if got := holderOfStaging(t, secrets); got != system.holderID {
				t.Errorf("staging is held by %q, want %q", got, system.holderID)
			}
			t.Log(shell(t, dir, env, system.close))
			if got := holderOfStaging(t, secrets); got != "" {
				t.Errorf("after the clean-up, staging is held by %q", got)
			}
			wantJobs(t, string(require.Value(os.ReadFile(journal))), system.note)
		})
	}
}

func wantJobs(t *testing.T, journal, note string) {
	want := []string{"./test-gpu inference 1,7", "./test-gpu training 1,7", "./deploy", "./test-staging"}
	got := slices.Collect(strings.Lines(journal))
	if len(got) != len(want) {
		t.Fatalf("want the jobs %q, got\n%s", want, journal)
	}
	slices.Sort(got[:2]) // the jobs of the matrix run in any order
	for i, job := range want {
		if prefix := fmt.Sprint(job, " ", note); !strings.HasPrefix(got[i], prefix) {
			t.Errorf("job %d has recorded %q, want %q", i, got[i], prefix)
		}
	}
}
