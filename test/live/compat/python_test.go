//go:build compat

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"ticketing/test/kit/cluster"
)

// observePython notes the API of the package ticketlock, and what it does with a server.
func observePython(t *testing.T, v version, f *facts) { observePythonWith(t, v, v, f) }

// observePythonRules4 notes the pytest plugin, and what the package does with rules 4.
func observePythonRules4(t *testing.T, v version, f *facts) {
	observePythonWith(t, v, v, f, "--rules4")
}

// observePythonJobs notes what the package does with pools and holder IDs, and the fields of a receipt.
func observePythonJobs(t *testing.T, v version, f *facts) {
	observePythonWith(t, v, v, f, "--jobs")
}

// observePythonFences notes the API of the fences for Django and psycopg.
func observePythonFences(t *testing.T, v version, f *facts) {
	observePythonWith(t, v, v, f, "--fences")
}

// observePythonMaxLease notes the error for a lease above --max-lease, whose attribute only an instance has.
func observePythonMaxLease(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t, "--auth-token-file", secretFile(t), "--max-lease", "1m")
	runPythonObserver(t, v, s, f, "--max-lease")
}

func observePythonWith(t *testing.T, v, server version, f *facts, args ...string) {
	runPythonObserver(t, v, server.serveRules3(t, "--auth-token-file", secretFile(t)), f, args...)
}

// runPythonObserver runs observe_python.py with the package of v. The server must expect the secret of secretFile.
func runPythonObserver(t *testing.T, v version, s *cluster.Server, f *facts, args ...string) {
	cmd := exec.CommandContext(patiently(t), "python3", append([]string{"-B", "observe_python.py"}, args...)...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(v.source(t), "client", "python", "src"),
		"TICKET_ADDR="+s.Addr, "TICKET_AUTH_TOKEN_FILE="+secretFile(t))
	f.addLines(output(t, "", cmd))
}

// An application's package is upgraded before the servers, or after them.
func TestPythonTalksToServersOfAnotherVersion(t *testing.T) {
	t.Parallel()
	all := releases(rules3)
	for i, released := range all {
		recorded := recordedFacts(t, "python", all[:i+1])
		serverOf := map[version]version{released: today}
		// The oldest server lacks the most, so in CI today's package meets only that.
		if slices.Contains(oldestInCI(all), released) {
			serverOf[today] = released
		}
		for library, server := range serverOf {
			var observed facts
			observePythonWith(t, library, server, &observed)
			for _, problem := range compare(recorded, observed, nil) {
				t.Errorf("ticketlock of %s with a server of %s: %s", library, server, problem)
			}
		}
	}
}

// Today's package must not take a lock that it can't keep for as long as it was asked to.
func TestPythonWithoutRules4(t *testing.T) {
	const script = `
from ticketlock import LockTimeout, Unsupported, lock
with lock("job") as held:
    print(held.token)
    try:
        with lock("job", wait=0): pass
    except LockTimeout:
        print("held")
try:
    with lock("job", at_least=60): print("ran")
except Unsupported:
    print("unsupported")
with lock("job", wait=0) as held:
    print(held.token)
`
	t.Parallel()
	cmd := exec.CommandContext(patiently(t), "python3", "-B", "-c", script)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(today.source(t), "client", "python", "src"),
		"TICKET_ADDR="+release110.serveRules3(t).Addr) // the package has never worked without rules 3
	if got, want := string(output(t, "", cmd)), fmt.Sprintf("%d\nheld\nunsupported\n%d\n", nthToken(1), nthToken(2)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
