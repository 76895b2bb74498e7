package main

// These tests end the jobs of docs/CI.md in the ways that the page describes.

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// runner imitates how a CI system starts and cancels a step.
type runner struct {
	files  []string // of the page
	script func(pipeline, command string) string
	cancel func(*step)
}

var (
	gitLabFiles = []string{".gitlab-ci.yml", "ci/staging.yml"}
	jenkins     = runner{[]string{"Jenkinsfile", "ci/staging.Jenkinsfile"}, plainScript, func(s *step) { s.endChildrenFirst(s.shell) }}

	runners = map[string]runner{
		"GitHub": {
			[]string{".github/workflows/test.yml", ".github/workflows/staging.yml"},
			plainScript, func(s *step) { s.signal(s.shell, syscall.SIGINT) },
		},
		"GitLab":            {gitLabFiles, gitLabScript, func(s *step) { s.signal(-s.shell, syscall.SIGTERM) }},
		"GitLab through su": {gitLabFiles, gitLabScript, (*step).killAsSu},
		"Jenkins":           jenkins,
	}
)

// plainScript keeps an exec that the pipeline has before the command.
func plainScript(pipeline, command string) string {
	if strings.Contains(pipeline, "exec "+command) {
		return "exec " + command
	}
	return command
}

var beforeScript = regexp.MustCompile(`before_script:\n(?: *#.*\n)* *- (.*)`)

// gitLabScript runs the job's lines in a subshell, as GitLab's runner does.
func gitLabScript(pipeline, command string) string {
	return "trap exit TERM\n(\n" + beforeScript.FindStringSubmatch(pipeline)[1] + "\n" + command + "\n) </dev/null\nexit"
}

// killAsSu does what su does when GitLab signals it. The job is in another session, so only its outermost shell is hit.
func (s *step) killAsSu() {
	s.signal(s.shell, syscall.SIGTERM)
	s.signal(s.shell, syscall.SIGKILL)
	_ = s.cmd.Wait() // it reports the signal
}

// endChildrenFirst ends one process at a time, as Jenkins does. So a command can exit by itself before ticket gets a signal.
func (s *step) endChildrenFirst(pid int) {
	children := slices.DeleteFunc(s.processes(), func(p int) bool { return procStatus(p, "PPid") != strconv.Itoa(pid) })
	for _, child := range children {
		s.endChildrenFirst(child)
	}
	_ = syscall.Kill(pid, syscall.SIGTERM) // it may have ended with its children
	s.awaitExit(pid)
}

const (
	testOnGPUs    = takeGPUs + "2 -- ./test-gpu"
	testOnStaging = "ticket run staging --wait 1h --end-leftovers -- sh -c './deploy && ./test-staging'"
)

// ciJob is a kind of job that works under ticket run.
type ciJob struct {
	command string
	key     string   // one of those that it holds
	next    string   // the command of a job that has to wait for it
	kept    []string // the locks of the pull request, which outlast the job
}

var ciJobs = map[string]ciJob{
	"GPUs":    {testOnGPUs, "gpu/rig1/0", takeGPUs + "4 -- work brief", nil},
	"staging": {testOnStaging, "staging", "ticket run staging -- work brief", nil},
	"pull request": {
		"ci/staging use ./deploy", "staging/in-use", "env PULL_REQUEST=acme/shop/12 ci/staging use work brief",
		[]string{"staging acme/shop/12"},
	},
}

// step is a running step of pull request 12.
type step struct {
	*repository
	cmd   *exec.Cmd
	shell int // the first process, which leads a session and a process group
}

// startStep has a shell read the command from a file, as runners do.
func (r *repository) startStep(by runner, command string, variables ...string) *step {
	var pipeline strings.Builder
	for _, name := range by.files {
		pipeline.WriteString(r.files[name])
	}
	if !strings.Contains(pipeline.String(), command) {
		r.Fatalf("%s no longer contain %q; adapt the test", by.files, command)
	}
	r.save("step", localPaths(by.script(pipeline.String(), command))+"\n")
	cmd := r.command(need.Program(r.T, "bash") + " -e step")
	cmd.Env = slices.Concat(cmd.Env, variables, []string{"PULL_REQUEST=acme/shop/12"})
	s := &step{repository: r, cmd: cmd, shell: r.launch(cmd).Process.Pid}
	r.Cleanup(func() { s.signalAll(syscall.SIGKILL) })
	return s
}

// processes lists those of the step's session, the newest first. It also compares their directory, because
// another session can get the number once the shell has been collected.
func (s *step) processes() (pids []int) {
	ours := require.Value(filepath.EvalSymlinks(s.dir))
	for _, dir := range require.Value(filepath.Glob("/proc/[0-9]*")) {
		pid := require.Value(strconv.Atoi(filepath.Base(dir)))
		cwd, _ := os.Readlink(dir + "/cwd")
		if session, err := unix.Getsid(pid); err == nil && session == s.shell && cwd == ours && !exited(pid) {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids)
	slices.Reverse(pids)
	return pids
}

func (s *step) signal(pid int, signal syscall.Signal) { s.must(syscall.Kill(pid, signal)) }

func (s *step) signalAll(signal syscall.Signal) {
	for _, pid := range s.processes() {
		_ = syscall.Kill(pid, signal) // an earlier signal may have ended it
	}
}

func (s *step) awaitEnd() {
	s.Helper()
	require.Eventually(s.T, "all processes of the step have exited", func() bool { return len(s.processes()) == 0 })
}

// startWithNext returns once the job works, and the next job waits for it.
func (r *repository) startWithNext(by runner, job ciJob, variables ...string) (s *step, next *exec.Cmd) {
	if job.kept != nil {
		wantCode(r.T, r.staging(12, "take"), 0)
	}
	s = r.startStep(by, job.command, variables...)
	r.awaitStarts(1)
	next = r.start(job.next)
	r.awaitWaiters(job.key, 1)
	return s, next
}

// ticketProcess is the ticket run above the step's command.
func (s *step) ticketProcess() int { return s.ancestor(s.await("start").pid, "ticket") }

// The lease is an hour, so the next job starts only if ticket releases the keys.
func TestACancelledJobKeepsItsKeysUntilItHasStopped(t *testing.T) {
	t.Parallel()
	for system, by := range runners {
		for name, job := range ciJobs {
			t.Run(system+"/"+name, func(t *testing.T) {
				r := newRepository(t)
				s, next := r.startWithNext(by, job)
				by.cancel(s)
				r.wantNoOverlap(next)
				r.wantCount("done", 2)
				r.wantLocks(job.kept...)
			})
		}
	}
}

func TestACancelledJobLeavesTheQueue(t *testing.T) {
	t.Parallel()
	for system, by := range runners {
		for name, job := range map[string]ciJob{
			"GPUs": ciJobs["GPUs"], "staging": ciJobs["staging"], "pull request": {command: "ci/staging take", key: "staging"},
		} {
			t.Run(system+"/"+name, func(t *testing.T) {
				r := newRepository(t)
				const everything = "'staging gpu/rig1/0 gpu/rig1/1 gpu/rig1/2 gpu/rig1/3'"
				wantCode(t, r.command("ticket acquire --lease=30s --all --holder-id other "+everything), 0)
				s := r.startStep(by, job.command)
				r.awaitWaiters(job.key, 1)
				by.cancel(s)
				s.awaitEnd()
				r.awaitWaiters(job.key, 0)
				wantCode(t, r.command("ticket release --holder-id other "+everything), 0)
				r.wantLocks()
				r.wantCount("start", 0)
			})
		}
	}
}

func TestAJobThatOutlivesItsRunnerKeepsItsKeys(t *testing.T) {
	t.Parallel()
	for name, job := range ciJobs {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			s, next := r.startWithNext(jenkins, job)
			s.signal(s.shell, syscall.SIGKILL)
			r.awaitExit(s.shell)
			r.awaitWork()
			r.wantCount("start", 1)
			s.signal(s.ticketProcess(), syscall.SIGTERM)
			r.wantNoOverlap(next)
			r.wantLocks(job.kept...)
		})
	}
}

// A run with NIGHTLY=1 waits for the end of the page's lease. Other runs have a lease of an hour, and end it by force.
func TestAKilledJobKeepsItsKeysUntilTheLeaseEnds(t *testing.T) {
	t.Parallel()
	waitsForLease := need.Size(false, true)
	for _, victim := range []string{"ticket", "all processes"} {
		for name, job := range ciJobs {
			t.Run(victim+"/"+name, func(t *testing.T) {
				r := newRepository(t)
				s, next := r.startWithNext(jenkins, job, "TICKET_LEASE="+need.Size("1h", "30s"))
				ticketProcess := s.ticketProcess()
				s.signal(ticketProcess, syscall.SIGKILL)
				r.awaitExit(ticketProcess) // or it could see its command die, and release the keys
				if victim == "all processes" {
					s.signalAll(syscall.SIGKILL)
				}
				s.awaitEnd()
				if !waitsForLease {
					r.wantCount("start", 1)
					wantCode(t, r.command("ticket force-release "+job.key), 0)
				}
				r.wantNoOverlap(next)
				r.wantLocks(job.kept...)
			})
		}
	}
}
