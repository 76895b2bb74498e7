package main

// In these tests a job leaves a process that ticket may not signal, as with "sudo openocd &".

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

const ownerOfJob = 64001

// leaveForeigner starts sleep as another user than the job's, and writes its process id into the file "foreigner".
const leaveForeigner = `setpriv --reuid 64002 sleep 100 >/dev/null 2>&1 &
until grep -q sleep /proc/$!/comm; do sleep 0.01; done
echo $! >foreigner
`

// newSceneForUsers has the script "leave-foreigner", and a ticket that any user can run.
func newSceneForUsers(t *testing.T) *scene {
	s := newScene(t)
	if s.unprivileged(need.Program(t, "setpriv")+" --reuid 64002 true", "/").Run() != nil {
		need.Capability(t, "the right to run processes as other users")
	}
	s.must(os.Chmod(filepath.Dir(s.dir), 0o711))
	s.must(os.Chown(s.dir, ownerOfJob, ownerOfJob))
	s.must(os.Remove(s.path("ticket")))
	wantCode(t, exec.Command("install", program(t), s.path("ticket")), 0)
	s.saveForJob("leave-foreigner", leaveForeigner)
	return s
}

func (s *scene) saveForJob(name, text string) {
	s.must(os.WriteFile(s.path(name), []byte(text), 0o600))
	s.must(os.Chown(s.path(name), ownerOfJob, ownerOfJob))
}

// unprivileged prepares a command of ownerOfJob. The right to change the user stands in for sudo, and permits no signals.
func (s *scene) unprivileged(line, dir string) *exec.Cmd {
	cmd := s.command(line)
	cmd.Dir, cmd.Env = dir, append(cmd.Env, "HOME="+s.dir)
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: ownerOfJob, Gid: ownerOfJob}
	cmd.SysProcAttr.AmbientCaps = []uintptr{unix.CAP_SETUID}
	return cmd
}

func (s *scene) awaitForeigner() *os.Process {
	s.Helper()
	require.Eventually(s.T, "the job has left a process", func() bool { return strings.HasSuffix(s.read("foreigner"), "\n") })
	foreigner := require.Value(os.FindProcess(require.Value(strconv.Atoi(strings.TrimSpace(s.read("foreigner"))))))
	s.Cleanup(func() { foreigner.Kill() })
	return foreigner
}

func TestALeftoverOfAnotherUserKeepsTheLockAndIsNamed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ line, end string }{
		"the command exits":     {`ticket run k --end-leftovers -- sh -c '. ./leave-foreigner; exit 7'`, "exit status 7"},
		"the command is killed": {`ticket run k -- sh -c '. ./leave-foreigner; kill $$'`, "exit status 143"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSceneForUsers(t)
			job := s.launch(s.unprivileged(c.line+" 2>errors", s.dir))
			foreigner := s.awaitForeigner()
			want := fmt.Sprintf(`cannot end "sleep" (pid %d): signals to another user's process are not permitted`, foreigner.Pid)
			require.Eventually(t, "ticket says why it waits", func() bool { return strings.Contains(s.read("errors"), want) })
			wantCode(t, s.command("ticket acquire --lease=30s k -n"), 75)

			s.must(foreigner.Kill())
			s.wantEnd(job, c.end)
			wantFree(t, ticket(t, s.server))
			if strings.Contains(s.read("errors"), "SIGKILL") {
				t.Errorf("ticket has promised a SIGKILL: %s", s.read("errors"))
			}
		})
	}
}

func TestAJobGoesOnWithoutAProcessOfItsCheck(t *testing.T) {
	s := newSceneForUsers(t)
	s.saveForJob("pool", "a\nb\n")
	const check = "test -e foreigner || . ./leave-foreigner"
	job := s.unprivileged("ticket run --pool pool "+expiringLease+" --check '"+check+"' -- sh -c 'sleep 100 & exit 7'", s.dir)
	_, stderr := wantCode(t, job, 7) // it also waits until the job's output is closed
	foreigner := s.awaitForeigner()
	if exited(foreigner.Pid) {
		t.Error("the job has waited for the check's process")
	}
	if parent, _ := strconv.Atoi(procStatus(foreigner.Pid, "PPid")); strings.HasPrefix(procStatus(parent, "Uid"), strconv.Itoa(ownerOfJob)) {
		t.Errorf("process %d of the job is still there", parent)
	}
	_, last, _ := strings.Cut(stderr, "\nticket: ending what the command has left running: ")
	if last == "" || strings.Contains(last, fmt.Sprintf("(pid %d)", foreigner.Pid)) {
		t.Errorf("the command should have only its own leftover: %s", stderr)
	}
}
