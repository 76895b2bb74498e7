package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	lockclient "ticketing/client"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// readOnlyAsNobody runs its arguments as another user, with all mounts read-only. It must have a mount namespace of its own.
const readOnlyAsNobody = `set -e
for target in $(findmnt --raw --noheadings --output TARGET); do mount --no-mtab -o remount,bind,ro "$target"; done
exec setpriv --reuid 65534 --regid 65534 --clear-groups --pdeathsig KILL "$@"`

// changesAFile matches the system calls of %file that write, or try to, as strace shows them.
var changesAFile = regexp.MustCompile(`(?m)^.*(O_WRONLY|O_RDWR|O_CREAT|\b(creat|mkdir|mknod|rename|unlink|link|symlink|truncate)(at|at2)?\().*$`)

func TestAClusterInMemoryOpensNoFileForWriting(t *testing.T) {
	needFullSpeed(t)
	if exec.Command("unshare", "--mount", "setpriv", "--reuid", "65534", "true").Run() != nil {
		need.Capability(t, "root, to mount file systems read-only and to change the user")
	}
	strace, r := need.Program(t, "strace"), newMemoryRack(t, lockclient.DefaultLease, "--election-timeout=5s")
	program := filepath.Join(r.dir, "ticketd") // where that user can reach it
	require.NoError(t, os.WriteFile(program, require.Value(os.ReadFile(os.Args[0])), 0o755))
	require.NoError(t, os.Chown(r.dir+"/secret", 65534, 65534))
	for _, dir := range []string{r.dir, filepath.Dir(r.dir)} {
		require.NoError(t, os.Chmod(dir, 0o755))
	}
	traceOf := func(machine int) string { return filepath.Join(r.dir, fmt.Sprint("trace", machine)) }
	for i := range 3 {
		cmd := r.command(i, r.args...)
		cmd.Path, cmd.Dir = strace, "/"
		cmd.Args = slices.Concat([]string{strace, "--daemonize", "--follow-forks", "--seccomp-bpf", "--trace=%file", "--output", traceOf(i)},
			[]string{"unshare", "--mount", "--propagation=private", "sh", "-c", readOnlyAsNobody, "sh", program}, cmd.Args[1:])
		r.running[i] = r.launch(cmd)
	}
	r.expectHeld(r.acquire("first"))
	r.awaitReady(0, 1, 2)

	// The holders know only the leader, since this process may not have descriptors for three connections each.
	leader := r.status(0).Leader
	locks := holdMany(t, 10_000, func() *lockclient.Client {
		c := require.Value(lockclient.New([]string{leader}, lockclient.WithLeaderTimeout(patience)))
		t.Cleanup(c.Close)
		return c
	})
	time.Sleep(r.maxLease) // so each lock has been renewed
	expectAllHeld(t, locks)
	t.Logf("the members have %d connections", r.status(0).Conns+r.status(1).Conns+r.status(2).Conns)

	for i, p := range r.running {
		p.kill()
		_, calls, started := strings.Cut(string(require.Value(os.ReadFile(traceOf(i)))), `execve("`+program)
		if !started || !strings.Contains(calls, r.dir+"/secret\", O_RDONLY") {
			t.Fatalf("the trace of machine %d lacks the server's start:\n%s", i, calls)
		}
		if changes := changesAFile.FindAllString(calls, -1); changes != nil {
			t.Errorf("machine %d has tried to write:\n%s", i, strings.Join(changes, "\n"))
		}
	}
}
