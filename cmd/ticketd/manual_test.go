package main

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

func TestManPageAndCompletionsNameEveryFlag(t *testing.T) {
	_, help, _ := outcome(t, command("serve", "--help"))
	flags := regexp.MustCompile(`(?m)^ {6}--([a-z0-9-]+)`).FindAllStringSubmatch(help, -1)
	if len(flags) == 0 {
		t.Fatalf("no flags in %q", help)
	}
	for args, checker := range map[string][]string{
		"man":             {"groff", "-man", "-Tutf8", "-ww", "-z"},
		"completion bash": {"bash", "-n"},
		"completion zsh":  {"zsh", "-n"},
		"completion fish": {"fish", "-n"},
	} {
		_, text, _ := outcome(t, command(strings.Fields(args)...))
		for _, flag := range flags {
			if !strings.Contains(strings.ReplaceAll(text, `\-`, "-"), flag[1]) {
				t.Errorf("%s lacks --%s", args, flag[1])
			}
		}
		t.Run(checker[0], func(t *testing.T) {
			need.Nightly(t)
			cmd := exec.Command(need.Program(t, checker[0]), checker[1:]...)
			cmd.Stdin = strings.NewReader(text)
			if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

func TestBashCompletesCommandsFlagsAndValues(t *testing.T) {
	_, script, _ := outcome(t, command("completion", "bash"))
	for typed, want := range map[string]string{"se": "serve", "serve --require-s": "--require-store", "serve --log-format j": "json"} {
		ask := "COMP_WORDS=(ticketd " + typed + `); COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _ticketd; printf %s "${COMPREPLY[*]}"`
		if _, got, stderr := outcome(t, exec.Command("bash", "-c", script+ask)); got != want {
			t.Errorf("after %q: got %q, want %q\n%s", typed, got, want, stderr)
		}
	}
}
