package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/bootstrap"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// The random tests of package bootstrap try many histories. These show that the program does what they simulate.

// neverStands keeps a member from standing for election during a test.
const neverStands = "--election-timeout=1m"

func (r *rack) status(i int) (s api.Status) {
	_, body := r.get(i, "/status")
	_ = json.Unmarshal([]byte(body), &s) // it stays zero while the machine gives none
	return s
}

// nextToken takes a new lock, and returns its token.
func (r *rack) nextToken(key string) (token uint64) {
	r.t.Helper()
	require.NoError(r.t, r.tryLock(key))
	for i := range r.listed {
		token = max(token, r.status(i).LastToken)
	}
	return token
}

func TestANewClusterHasTheSafeguardsOfAFounderThatDoesNotLead(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	const floor = 1 << 60
	waits := func(r *rack) {
		r.until("the waiting period", func() bool { return r.status(1).GrantsInS > (30 * time.Minute).Seconds() })
		r.expectWaitingPeriod()
	}
	for flag, check := range map[string]func(*rack){
		"--grant-after=1h": waits,
		"--max-lease=1h":   waits,
		fmt.Sprint("--token-floor=", floor): func(r *rack) {
			if token := r.nextToken("key"); token <= floor {
				r.t.Errorf("the first token is %d", token)
			}
		},
	} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()
			r := newRack(t, 3)
			r.launch(r.command(0, flag, neverStands))
			r.start(1, 2)
			r.awaitVoters()
			check(r)
		})
		t.Run(flag+" after a restart without it", func(t *testing.T) {
			t.Parallel()
			r := newRack(t, 3)
			for i, args := range [][]string{{neverStands, flag}, {neverStands}, {neverStands}} {
				r.running[i] = r.launch(r.command(i, args...))
			}
			for i := range r.running {
				r.awaitNotReady(i, "no leader")
			}
			for _, p := range r.running {
				p.stop()
			}
			r.start(1, 2)
			check(r)
		})
	}
}

func TestARecoveredClusterHarmsNoLaterOne(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	r := newRack(t, 3)
	r.start(0, 1, 2)
	r.awaitVoters()
	first := r.nextToken("first")
	r.wipe(1, 2)
	r.running[0].stop()
	if code, _, stderr := outcome(t, command("recover", "--data-dir", r.dataDir(0), "--grant-after=0s", "--force")); code != 0 {
		t.Fatal(stderr)
	}
	r.start(0, 1, 2)
	r.awaitVoters()
	second := r.nextToken("second")

	oldDisk := filepath.Join(r.dir, "old")
	r.running[0].kill()
	require.NoError(t, os.Rename(r.dataDir(0), oldDisk))
	r.wipe(1, 2)
	r.start(0, 1, 2)
	r.awaitVoters()
	if third := r.nextToken("third"); first >= second || second >= third {
		t.Errorf("the tokens are %d, %d after a recovery, and %d after a new founding", first, second, third)
	}

	r.wipe(0)
	require.NoError(t, os.Rename(oldDisk, r.dataDir(0)))
	r.start(0)
	r.running[1].stop() // a process that has never had a leader is the easiest to stop
	r.start(1)
	r.awaitLog(r.running[1], "either node 1 runs on an old disk")
	r.expectRefused("third")
}

func TestMachinesFoundNoClusterWhileTheirSecretsLeadToAnother(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	secrets := t.TempDir()
	certs(t, secrets, "127.0.0.1", "127.0.0.12")
	dir := filepath.Join(secrets, "127.0.0.1")
	setAddresses := func(text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "addresses"), []byte(text), 0o644))
	}

	// A neighbour is asked at the applicant's own peer port, so the running cluster has that port on another host.
	r := newRack(t, 3)
	machines, err := bootstrap.ParseMachines(strings.ReplaceAll(r.machines.String(), "127.0.0.1", "127.0.0.12"))
	require.NoError(t, err)
	data := filepath.Join(r.dir, "running")
	if code, _, stderr := outcome(t, command("init", "--cluster=staging", "--data-dir", data, "--address", machines[0].Name)); code != 0 {
		t.Fatal(stderr)
	}
	r.awaitLog(r.launch(command("serve", "--cluster=staging", "--data-dir", data, "--secrets-dir", filepath.Join(secrets, "127.0.0.12"))), "msg=ready")

	const dead = "127.0.0.13:1\n"
	setAddresses(dead + machines[0].Client)
	for i := range r.running {
		r.running[i] = r.launch(withEnv(command("serve", "--cluster=prod", "--data-dir", r.dataDir(i), "--secrets-dir", dir),
			"TICKETD_MEMBERS="+r.machines.String(), "TICKETD_ADDRESS="+r.machines[i].Name))
	}
	r.awaitLog(r.running[0], "leads to "+machines[0].Peer+", a member of a running cluster named staging")
	setAddresses(dead)
	r.awaitLog(r.running[0], "msg=ready")
}

func TestAMachineWithAFullDiskDoesNotJoin(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	r := newRack(t, 3)
	r.start(0, 1, 2)
	r.awaitVoters()
	r.wipe(0)
	full := r.command(0)
	full.Args = append([]string{"sh", "-c", `ulimit -f 0 && exec "$@"`, "sh"}, full.Args...)
	var err error
	full.Path, err = exec.LookPath("sh")
	require.NoError(t, err)
	if code, _, stderr := outcome(t, full); code != exitFailure || !strings.Contains(stderr, "file too large") || strings.Contains(stderr, "joined") {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	r.start(0)
	r.awaitVoters()
}

func TestAReimagedMachineIsNotWarnedOfItsAddress(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	r := newRack(t, 3)
	r.start(0, 1, 2)
	r.awaitVoters()
	r.wipe(0)
	r.start(0)
	r.awaitVoters()
	if log := r.running[0].Log.String(); strings.Contains(log, "check that the address leads to this machine") {
		t.Error(log)
	}
}
