package main

// These tests end the jobs of docs/CI.md in the ways that the page describes.

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"ticketing/test/need"
	"ticketing/test/require"
)

const gitLabFile = ".gitlab-ci.yml"

// cancellations has the first signal of each CI system, by the file of its pipeline.
var cancellations = map[string]func(*step){
	".github/workflows/pull-request.yml": func(s *step) { s.signal(s.shell, syscall.SIGINT) },
	gitLabFile:                           func(s *step) { s.signal(-s.shell, syscall.SIGTERM) },
	"Jenkinsfile":                        func(s *step) { s.signalAll(syscall.SIGTERM) },
}

// ciJob is a kind of job that works under ticket run.
type ciJob struct {
	command string
	key     string // one of those that it holds
	next    string // the command of a job that has to wait for it
}

var ciJobs = map[string]ciJob{
	"GPUs":    {"ci/with-gpus 2 ./test-gpu", "gpu/rig1/0", "ci/with-gpus 8 work brief"},
	"staging": {"ci/staging use ./deploy", "staging/in-use", "env PULL_REQUEST=acme/shop/12 ci/staging use work brief"},
}

// step is a running step of pull request 12.
type step struct {
	*repository
	shell int // the first process, which leads a session and a process group
}

// startStep has a shell read the command from a file, as runners do. It keeps an exec that the pipeline has before the command.
func (r *repository) startStep(pipeline, command string, variables ...string) *step {
	if !strings.Contains(r.files[pipeline], command) {
		r.Fatalf("%s no longer contains %q; adapt the test", pipeline, command)
	}
	if strings.Contains(r.files[pipeline], "exec "+command) {
		command = "exec " + command
	}
	r.save("step", command+"\n")
	cmd := r.command(need.Program(r.T, "bash") + " -e step")
	cmd.Env = slices.Concat(cmd.Env, variables, []string{"PULL_REQUEST=acme/shop/12"})
	s := &step{repository: r, shell: r.launch(cmd).Process.Pid}
	r.Cleanup(func() { s.signalAll(syscall.SIGKILL) })
	return s
}

// processes lists those of the step's session, the newest first. Nobody collects the shell before
// the test ends, so no other session can get its number.
func (s *step) processes() (pids []int) {
	for _, dir := range require.Value(filepath.Glob("/proc/[0-9]*")) {
		pid := require.Value(strconv.Atoi(filepath.Base(dir)))
		if session, err := unix.Getsid(pid); err == nil && session == s.shell && !exited(pid) {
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

// startWithNext returns once the job works, and the next job waits for it. Pull request 12 has staging.
func (r *repository) startWithNext(pipeline string, job ciJob, variables ...string) (s *step, next *exec.Cmd) {
	wantCode(r.T, r.staging(12, "take"), 0)
	s = r.startStep(pipeline, job.command, variables...)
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
	for pipeline, cancel := range cancellations {
		for name, job := range ciJobs {
			t.Run(filepath.Base(pipeline)+"/"+name, func(t *testing.T) {
				r := newRepository(t)
				s, next := r.startWithNext(pipeline, job)
				cancel(s)
				r.wantNoOverlap(next)
				r.wantCount("done", 2)
				r.wantLocks("staging acme/shop/12")
			})
		}
	}
}

func TestACancelledJobLeavesTheQueue(t *testing.T) {
	t.Parallel()
	for pipeline, cancel := range cancellations {
		for key, command := range map[string]string{"gpu/rig1/0": "ci/with-gpus 2 ./test-gpu", "staging": "ci/staging take"} {
			t.Run(filepath.Base(pipeline)+"/"+key, func(t *testing.T) {
				r := newRepository(t)
				const everything = "'staging gpu/rig1/0 gpu/rig1/1 gpu/rig1/2 gpu/rig1/3 gpu/rig1/4 gpu/rig1/5 gpu/rig1/6 gpu/rig1/7'"
				wantCode(t, r.command("ticket acquire --holder-id other "+everything), 0)
				s := r.startStep(pipeline, command)
				r.awaitWaiters(key, 1)
				cancel(s)
				s.awaitEnd()
				r.awaitWaiters(key, 0)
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
			s, next := r.startWithNext(gitLabFile, job)
			s.signal(s.shell, syscall.SIGKILL)
			r.awaitExit(s.shell)
			r.awaitWork()
			r.wantCount("start", 1)
			s.signal(s.ticketProcess(), syscall.SIGTERM)
			r.wantNoOverlap(next)
			r.wantLocks("staging acme/shop/12")
		})
	}
}

// The nightly run waits for the end of the page's lease. Other runs have a lease of an hour, and end it by force.
func TestAKilledJobKeepsItsKeysUntilTheLeaseEnds(t *testing.T) {
	t.Parallel()
	waitsForLease := need.Size(false, true)
	for _, victim := range []string{"ticket", "all processes"} {
		for name, job := range ciJobs {
			t.Run(victim+"/"+name, func(t *testing.T) {
				r := newRepository(t)
				s, next := r.startWithNext(gitLabFile, job, "TICKET_LEASE="+need.Size("1h", "30s"))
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
				r.wantLocks("staging acme/shop/12")
			})
		}
	}
}
