package main

import (
	"os"
	"strings"
	"testing"
)

func TestAPoolFileIsNotTakenForAKey(t *testing.T) {
	s := newScene(t)
	s.must(os.WriteFile(s.path("gpus"), []byte("gpu/0 GPU=0\n"), 0o600))
	s.must(os.WriteFile(s.path("job.lock"), []byte("4711\n"), 0o600))
	s.must(os.WriteFile(s.path("deploy"), []byte("true ENV=prod\n"), 0o700))
	const warning = "gpus is a pool file"
	for line, want := range map[string]struct {
		code int
		says bool
	}{
		"ticket run gpus -- true":                    {2, true},
		"ticket run -q 'k ./gpus' --take 1 -- true":  {2, true},
		"ticket acquire $PWD/gpus --lease 1m":        {2, true},
		"CI=true ticket inspect $PWD/gpus":           {0, true},
		"CI=true ticket waiters gpus":                {0, true},
		"CI=true ticket waiters":                     {0, false},
		"CI=true ticket run --pool gpus -- cat gpus": {0, false},
		"CI=true ticket inspect --pool gpus":         {0, false},
		"ticket run gpus --all -- cat gpus":          {0, false},
		"ticket run job.lock -- cat gpus":            {0, false},
		"ticket run deploy -- ./deploy":              {0, false},
		"ticket inspect gpus":                        {0, false},
	} {
		_, stderr := wantCode(t, s.command("env "+line), want.code)
		if want.says && !strings.Contains(stderr, warning) || !want.says && stderr != "" {
			t.Errorf("%s said %q", line, stderr)
		}
	}
	if text := onTerminal(t, s.command("ticket inspect gpus")); !strings.Contains(text, warning) {
		t.Errorf("on a terminal, ticket said %q", text)
	}
}
