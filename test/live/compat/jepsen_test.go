//go:build compat

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"ticketing/test/kit/require"
)

// observeTicketjepsen notes which flags get as far as running the server.
func observeTicketjepsen(t *testing.T, v version, f *facts) {
	used := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(used, "notes"), nil, 0o600))
	try := func(name string, args ...string) {
		server := filepath.Join(t.TempDir(), "ticketd")
		require.NoError(t, os.WriteFile(server, []byte("#!/bin/sh\n: >\"$0.ran\"; exit 3\n"), 0o700))
		r := run(t, exec.Command(v.program(t, "ticketjepsen"), append(args, "--for=60s", "--proxy", "--faults=kill", "--program", server)...))
		_, err := os.Stat(server + ".ran")
		f.add("ticketjepsen accepts "+name, strconv.FormatBool(err == nil))
		f.add("ticketjepsen with a failing server and "+name, r.end)
	}
	try("an empty --out", "--out", t.TempDir())
	try("an --out that is not empty", "--out", used)
	try("more --workloads than --clients", "--out", t.TempDir(), "--workloads=contend,soak", "--clients=1")
}
