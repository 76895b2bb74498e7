package main

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"ticketing/internal/memorycluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// serviceScript is a copy of the script of ticketd.service whose paths lead into dir, and
// whose server prints its arguments.
type serviceScript struct {
	t   *testing.T
	dir string
}

func newServiceScript(t *testing.T) serviceScript {
	s := serviceScript{t, t.TempDir()}
	text, err := os.ReadFile("../../deploy/systemd/ticketd-service")
	if err != nil {
		t.Fatal(err)
	}
	s.write("script", strings.NewReplacer(
		"/etc/default/ticketd", s.dir+"/settings", "/var/lib/ticketd", s.dir+"/data", "/run/ticketd.env", s.dir+"/env", "/usr/bin/ticketd", "echo",
	).Replace(string(text)))
	return s
}

func (s serviceScript) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// run fails the test if the step fails: a warning must not stop the service.
func (s serviceScript) run(step string, env ...string) (stdout, stderr string) {
	s.t.Helper()
	cmd := exec.Command("sh", s.dir+"/script", step)
	code, stdout, stderr := outcome(s.t, withEnv(cmd, append(env, "PATH="+os.Getenv("PATH"))...))
	if code != 0 {
		s.t.Fatalf("%s exited with %d: %s", step, code, stderr)
	}
	return stdout, stderr
}

func TestTheServiceWarnsOfSettingsThatItDrops(t *testing.T) {
	s := newServiceScript(t)
	for _, tc := range []struct{ settings, passedOn, warnedLines string }{
		{"export TICKETD_X=hunter2\n", "", "1"},
		{"A=1\r\n\r\nTICKETD_X: hunter2\r\nTICKETD_X hunter2\r\n", "", "3 4"},
		{"--max-keys=5\nTICKETD-X=1\nset TICKETD_X=1\n$env:TICKETD_X=1\nTICKETD_MEMORY\n", "", "1 2 3 4 5"},
		{"# settings\rTICKETD_X=hunter2\r", "\n", "1"},
		{"A=1\rexport B=2\r", "A=1\rexport B=2\r\n", "1"},
		{"A=1\rB=2\r# comment\r", "A=1\rB=2\r# comment\r\n", ""}, // systemd ends a line at a carriage return
		{"\ufeff# a: b\r\n ; export A=1\r\n TICKETD_X = 'a: b'\r\n \r\nB=\n", "\n\n TICKETD_X = 'a: b'\r\n \r\nB=\n", ""},
		{"A=one \\\n  two\nB: 3\n", "", "3"},
	} {
		s.write("settings", tc.settings)
		_, stderr := s.run("load-settings")
		var lines []string
		for _, match := range regexp.MustCompile(`line (\d+)`).FindAllStringSubmatch(stderr, -1) {
			lines = append(lines, match[1])
		}
		if strings.Join(lines, " ") != tc.warnedLines || strings.Contains(stderr, "hunter2") {
			t.Errorf("%q: want warnings about lines %q, got %q", tc.settings, tc.warnedLines, stderr)
		}
		want := tc.passedOn
		if want == "" {
			want = tc.settings
		}
		if got, err := os.ReadFile(s.dir + "/env"); string(got) != want || err != nil {
			t.Errorf("%q: systemd gets %q, %v", tc.settings, got, err)
		}
	}
}

func TestTheServiceDoesNotTakeSettingsThatItCannotReachForNone(t *testing.T) {
	s := newServiceScript(t)
	s.run("load-settings")
	if err := os.Symlink("unmounted/settings", s.dir+"/settings"); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := outcome(t, exec.Command("sh", s.dir+"/script", "load-settings")); code != exitUsage || !strings.Contains(stderr, "is a link") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestTheServiceKeepsItsDataDirectoryAndSaysSo(t *testing.T) {
	s := newServiceScript(t)
	for dir, warns := range map[string]bool{"/srv/locks": true, s.dir + "/data": false, s.dir + "/data/": false, "": false} {
		stdout, stderr := s.run("serve", "TICKETD_DATA_DIR="+dir)
		if stdout != "serve --data-dir "+s.dir+"/data\n" || strings.Contains(stderr, "TICKETD_DATA_DIR") != warns {
			t.Errorf("%q: ran %q and warned %q", dir, stdout, stderr)
		}
	}
}

func TestTheServiceRequiresAStoreOnceOneHasAppeared(t *testing.T) {
	need.Slow(t)
	for _, appears := range []bool{true, false} {
		s := newServiceScript(t)
		server := exec.CommandContext(t.Context(), "sleep", "600")
		output, input, err := os.Pipe()
		if err := errors.Join(err, server.Start(), os.Mkdir(s.dir+"/data", 0o700)); err != nil {
			t.Fatal(err)
		}
		record := exec.Command("sh", s.dir+"/script", "record-start")
		record.Env, record.Stdout = append(os.Environ(), "MAINPID="+strconv.Itoa(server.Process.Pid)), input
		if err := errors.Join(record.Run(), input.Close()); err != nil {
			t.Fatal(err)
		}
		if appears {
			s.write("data/STORE", "")
		}
		_, _ = server.Process.Kill(), server.Wait()
		// The pipe ends with the process that the step has left behind.
		if _, err := io.ReadAll(output); errors.Join(err, output.Close()) != nil {
			t.Fatal("cannot read the step's output:", err)
		}
		if stdout, _ := s.run("serve"); strings.Contains(stdout, "--require-store") != appears {
			t.Errorf("a store appeared: %v, and the next start ran %q", appears, stdout)
		}
	}
}

func TestTheServiceRunsAClusterInMemoryUnlessAStoreCouldComeBack(t *testing.T) {
	s, member := newServiceScript(t), []string{"TICKETD_MEMORY=true", "TICKETD_CLUSTER=prod"}
	plain := "serve --data-dir " + s.dir + "/data\n"
	s.run("record-start", append(member, "MAINPID="+strconv.Itoa(os.Getpid()))...)
	if stdout, stderr := s.run("serve", member...); stdout != plain || stderr != "" {
		t.Errorf("a member ran %q and warned %q", stdout, stderr)
	}

	s.write("data.started", "")
	code, stdout, stderr := outcome(t, withEnv(exec.Command("sh", s.dir+"/script", "serve"), append(member, "PATH="+os.Getenv("PATH"))...))
	if code != exitUsage || stdout != "" || !strings.Contains(stderr, "would repeat tokens") {
		t.Errorf("without the store that it once had: exit code %d, ran %q and warned %q", code, stdout, stderr)
	}
	if stdout, stderr := s.run("serve", "TICKETD_MEMORY=true"); stdout != plain || stderr != "" {
		t.Errorf("a standalone server ran %q and warned %q", stdout, stderr)
	}
}

func TestTheServiceLetsAMemberHoldBackItsStop(t *testing.T) {
	unit := require.Value(os.ReadFile("../../deploy/systemd/ticketd.service"))
	seconds := regexp.MustCompile(`(?m)^TimeoutStopSec=(\d+)$`).FindSubmatch(unit)[1]
	if given, needed := require.Value(time.ParseDuration(string(seconds)+"s")), memorycluster.StopDelayMax+stopTimeout; given <= needed {
		t.Errorf("systemd kills the server after %v, and a stop can take %v", given, needed)
	}
}
