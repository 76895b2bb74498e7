package testbed_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/jepsen/testbed"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

// runUntilKilled is the harness of TestKilledRun, in a process of its own.
func runUntilKilled(t *testing.T, dir, program string, privileged bool) {
	claim, err := testbed.NewClaim(dir, 3)
	if err != nil {
		t.Fatal(err)
	}
	defer claim.Release()
	g, err := testbed.New(testbed.Options{Program: program, Dir: dir, Nodes: 3, Netns: privileged, Disks: privileged})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	err = errors.Join(g.StartAll(), g.Pause(1))
	if privileged {
		err = errors.Join(err, g.FreezeDisk(2))
	}
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println("pids", g.PID(1), g.PID(2), g.PID(3))
	<-time.After(10 * time.Minute)
}

func TestKilledRun(t *testing.T) {
	t.Parallel()
	for name, privileged := range map[string]bool{"plain": false, "root": true} {
		t.Run(name, func(t *testing.T) {
			if dir := os.Getenv("KILLED_RUN_DIR"); dir != "" {
				runUntilKilled(t, dir, os.Getenv("KILLED_RUN_PROGRAM"), privileged)
				return
			}
			if privileged {
				need.Capability(t, testbed.Missing("netns")+testbed.Missing("disks"))
			}
			killAndClean(t, privileged)
		})
	}
}

func startDoomedRun(t *testing.T, dir string) (harness *cluster.Process, servers []string) {
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "KILLED_RUN_DIR="+dir, "KILLED_RUN_PROGRAM="+cluster.Build(t, "ticketing/cmd/ticketd"))
	var pids string
	harness, err := cluster.Start(cmd, &cluster.Log{}, func(line string) (found bool) {
		pids, found = strings.CutPrefix(line, "pids ")
		return found
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = harness.Kill(), testbed.Clean(context.Background(), dir) })
	if err := harness.AwaitReady(); err != nil {
		t.Fatal(err)
	}
	return harness, strings.Fields(pids)
}

func killAndClean(t *testing.T, privileged bool) {
	dir, copied := filepath.Join(t.TempDir(), "a run"), t.TempDir()
	older, _ := filepath.Glob("/run/netns/*")
	harness, servers := startDoomedRun(t, dir)
	left := func() []string {
		namespaces, _ := filepath.Glob(fmt.Sprintf("/run/netns/tk%d-*", harness.PID()))
		disks, _ := filepath.Glob(dir + "/disk[123]*")
		return slices.DeleteFunc(append(namespaces, disks...), func(path string) bool { return slices.Contains(older, path) })
	}
	made := left()
	claim, err := os.ReadFile(dir + "/ticketjepsen.lock")
	if err := errors.Join(err, os.WriteFile(copied+"/ticketjepsen.lock", claim, 0o600), os.WriteFile(dir+"/disk4.ext4", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := testbed.Clean(t.Context(), dir); !errors.Is(err, testbed.ErrAlive) {
		t.Errorf("a live run: %v", err)
	}
	if err := testbed.Clean(t.Context(), copied); err == nil {
		t.Error("cleaned the copy of a live run")
	}
	if !slices.Equal(left(), made) || privileged && len(made) < 10 {
		t.Errorf("the live run had %q and has %q", made, left())
	}

	if err := errors.Join(harness.Kill(), testbed.Clean(t.Context(), dir)); err != nil || len(left()) > 0 {
		t.Errorf("%v; left: %q", err, left())
	}
	if err := errors.Join(unix.Access(dir+"/disk4.ext4", unix.F_OK), unix.Access(dir+"/node1.log", unix.F_OK)); err != nil {
		t.Errorf("removed too much: %v", err)
	}
	if err := testbed.Clean(t.Context(), dir); !errors.Is(err, testbed.ErrNoClaim) {
		t.Errorf("cleaning twice: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for _, pid := range servers {
		if cluster.Poll(ctx, func() bool {
			args, _ := os.ReadFile("/proc/" + pid + "/cmdline")
			return !strings.Contains(string(args), dir)
		}) != nil {
			t.Errorf("server %s outlived the harness", pid)
		}
	}
}
