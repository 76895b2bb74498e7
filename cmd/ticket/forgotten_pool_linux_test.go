package main

import (
	"os"
	"strings"
	"testing"
)

func TestAPoolFileThatIsGivenAsAKeyGetsAWarning(t *testing.T) {
	s := newScene(t)
	s.must(os.WriteFile(s.path("gpus"), []byte("gpu/0 GPU=0\n"), 0o600))
	s.must(os.WriteFile(s.path("my old_gpus"), []byte("gpu/0 GPU=0\n"), 0o600))
	s.must(os.WriteFile(s.path("job.lock"), []byte("4711\n"), 0o600))
	const warning = "gpus is a pool file"
	for line, want := range map[string]bool{
		"CI=true ticket run gpus -- true":            true,
		"CI=true ticket run -q 'k ./gpus' -- true":   true,
		"CI=true ticket acquire .//gpus":             true,
		"CI=true ticket run 'my old_gpus' -- true":   true,
		"CI=true ticket inspect $PWD/gpus":           true,
		"CI=true ticket waiters gpus":                true,
		"CI=true ticket waiters":                     false,
		"CI=true ticket run --pool gpus -- cat gpus": false,
		"CI=true ticket inspect --pool gpus":         false,
		"CI=true ticket run job.lock -- cat gpus":    false,
		"ticket inspect gpus":                        false,
	} {
		_, stderr := wantCode(t, s.command("env "+line), 0)
		if want && !strings.Contains(stderr, warning) || !want && stderr != "" {
			t.Errorf("%s said %q", line, stderr)
		}
	}
	if text := onTerminal(t, s.command("ticket inspect gpus")); !strings.Contains(text, warning) {
		t.Errorf("on a terminal, ticket said %q", text)
	}
}
