package main

import (
	"context"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
)

// completion writes a shell's completion script to a file.
func completion(t *testing.T, shell string) (script, file string) {
	t.Helper()
	script, _ = wantCode(t, ticket(t, nil, "completion", shell), 0)
	file = filepath.Join(t.TempDir(), "completion."+shell)
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	return script, file
}

// Each script names every command and flag, and its shell can read it.
func TestCompletionsAreWholeAndCanBeRead(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish"} {
		script, file := completion(t, shell)
		for _, want := range []string{"run", "acquire", "release", "status", "locks", "force-release", "replace-store", "completion", "man"} {
			if !strings.Contains(script, want) {
				t.Errorf("%s: no command %s", shell, want)
			}
		}
		for _, want := range []string{"addr", "http", "auth-token-file", "tls-ca", "json", "wait", "lease", "no-keep", "held-for"} {
			if !strings.Contains(script, want) {
				t.Errorf("%s: no flag %s", shell, want)
			}
		}
		t.Run(shell, func(t *testing.T) {
			if out, err := exec.Command(optionalProgram(t, shell), "-n", file).CombinedOutput(); err != nil || len(out) > 0 {
				t.Errorf("%s -n: %v\n%s", shell, err, out)
			}
		})
	}
	wantCode(t, ticket(t, nil, "completion", "tcsh"), exit.Usage)
}

func TestShellCompletions(t *testing.T) {
	t.Parallel()
	cases := []struct {
		line string
		want []string
	}{
		{"ticket ", []string{"acquire", "completion", "doctor", "force-release", "help", "history", "inspect", "key", "locks", "man", "member", "release", "renew", "replace-store", "run", "status", "top", "upgrade", "version", "waiters", "watch"}},
		{"ticket re", []string{"release", "renew", "replace-store"}},
		{"ticket --json re", []string{"release", "renew", "replace-store"}},
		{"ticket run k --no-", []string{"--no-keep"}},
		{"ticket run --pool /etc/pass", []string{"passwd"}},
		{"ticket run --pool f --ch", []string{"--check"}},
		{"ticket run --pool f -- prin", []string{"printf"}},
		{"ticket inspect --po", []string{"--pool"}},
		{"ticket acquire --le", []string{"--lease"}},
		{"ticket locks --json --p", []string{"--prefix"}},
		{"ticket doctor --re", []string{"--report"}},
		{"ticket member ", []string{"lead", "list", "remove", "set"}},
		{"ticket member remove 2 --dry", []string{"--dry-run"}},
		{"ticket completion ", []string{"bash", "fish", "zsh"}},
		{"ticket run k -- prin", []string{"printf"}},
		{"ticket --auth-token-file /etc/pass", []string{"passwd"}},
	}
	for shell, flags := range map[string][]string{"bash": {"--norc"}, "zsh": {"-f"}, "fish": {"--no-config"}} {
		t.Run(shell, func(t *testing.T) {
			program := optionalProgram(t, shell)
			_, file := completion(t, shell)
			args := append(flags, "testdata/complete."+shell, file)
			for _, c := range cases {
				args = append(args, c.line)
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			cmd := exec.CommandContext(ctx, program, args...)
			cmd.Env = append(os.Environ(), "HOME="+t.TempDir())
			out, err := cmd.CombinedOutput()
			answers := strings.Split(string(out), "---\n")
			if err != nil || len(answers) != len(cases)+1 {
				t.Fatalf("%v\n%s", err, out)
			}
			for i, c := range cases {
				if got := words(answers[i]); !slices.Equal(got, c.want) && !(len(c.want) == 1 && slices.Contains(got, c.want[0])) {
					t.Errorf("%s offers %q after %q, want %q", shell, got, c.line, c.want)
				}
			}
		})
	}
}

// words returns a shell's suggestions without directories and descriptions.
func words(text string) (all []string) {
	for line := range strings.Lines(text) {
		word, _, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if word != "" {
			all = append(all, path.Base(strings.TrimSuffix(word, "=")))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
