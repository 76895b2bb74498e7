package main

import (
	"strings"
	"testing"
)

func TestAHostOfSeveralMakesNoStoreOfItsOwnUnlessItIsTold(t *testing.T) {
	t.Parallel()
	secrets, store := t.TempDir(), t.TempDir()
	certs(t, secrets, "a", "--name", "locks.example")
	own := "--secrets-dir=" + secrets + "/a"
	serve(t, own, "--data-dir", store).stop()

	certs(t, secrets, "a", "b", "c")
	for _, newStore := range []string{"--data-dir=" + t.TempDir(), "--memory"} {
		for _, name := range []string{"serve", "check"} {
			code, _, stderr := outcome(t, command(name, own, newStore, "--listen=127.0.0.1:0", "--http=127.0.0.1:0"))
			if code != exitUsage || !strings.Contains(stderr, "--members a,b,c") || !strings.Contains(stderr, "--standalone") {
				t.Errorf("%s %s: exit code %d: %s", name, newStore, code, stderr)
			}
		}
		serve(t, own, newStore, "--standalone").stop()
	}
	serve(t, own, "--data-dir", store).stop() // as before it grows into a cluster
}
