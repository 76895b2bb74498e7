//go:build compat

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// observePython notes the API of the package ticketlock, and what it does with a server.
func observePython(t *testing.T, v version, f *facts) {
	file := secretFile(t)
	s := v.serveRules3(t, "--auth-token-file", file)
	cmd := exec.CommandContext(patiently(t), "python3", "-B", "observe_python.py")
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(v.source(t), "client", "python", "src"),
		"TICKET_ADDR="+s.Addr, "TICKET_AUTH_TOKEN_FILE="+file)
	for line := range strings.Lines(string(output(t, "", cmd))) {
		subject, value, _ := strings.Cut(strings.TrimSpace(line), arrow)
		f.add(subject, value)
	}
}
