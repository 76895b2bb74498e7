//go:build compat

package compat

import (
	"strings"
	"testing"
)

// observeInspectAndReserved notes how a script learns who holds a key, and which keys are reserved for a key set.
func observeInspectAndReserved(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t)
	run(t, v.ticket(t, s, "acquire", "held", "--lease", "1h", "--note", "report"))
	for _, line := range []string{"inspect held --json", "inspect free --json"} {
		f.addResult("ticket "+line, run(t, v.ticket(t, s, strings.Fields(line)...)))
	}

	// The key set waits for "held", and so reserves "reserved". The answer to the second request shows that it has arrived.
	connect3(t, s, "").exchange(acquireSet3(1, 250, 60, "held", "reserved")+acquire3(2, 0, 60, "other"), 1)
	const route = "GET /locks/reserved"
	f.addResponse(route, request(t, s.HTTP, route, adminHeader))
}

// observeWaitingPeriod notes that a scheduled job is not skipped as if another host had its lock.
func observeWaitingPeriod(t *testing.T, v version, f *facts) {
	s := v.serveRules3(t, "--max-lease", "1h")
	for _, line := range []string{"run job -n -E 0 --quiet -- true", "acquire job -n --json"} {
		f.addResult("in a waiting period: ticket "+line, run(t, v.ticket(t, s, strings.Fields(line)...)))
	}
}

// observeDefaultLease notes that the default lease follows a --max-lease below it.
func observeDefaultLease(t *testing.T, v version, f *facts) {
	s := v.serveWithMaxLease(t, "20s")
	f.addResult("under a short limit: ticket run job -- true", run(t, v.ticket(t, s, "run", "job", "--", "true")))
}
