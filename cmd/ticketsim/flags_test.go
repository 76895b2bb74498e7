package main

import (
	"io"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

// ticketsim requires an exit code and returns the output.
func ticketsim(t *testing.T, want int, args string, more ...string) string {
	t.Helper()
	var out strings.Builder
	if code := run(append(strings.Fields(args), more...), &out, &out); code != want {
		t.Fatalf("ticketsim %s: exit code %d, want %d\n%s", args, code, want, &out)
	}
	return out.String()
}

func wantIn(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in:\n%.10000s", part, text)
		}
	}
}

func TestFlagsWithoutEffectAreRefused(t *testing.T) {
	for _, many := range []string{"--seeds 2", "--for 1s", "--canary", "--coverage", "--bug help"} {
		for single := range strings.FieldsSeq("-v --key=k --request=1 --html=x --faults=0 --clients=1 --tasks=1 --max-requests=1 --idle=1s --skip=1s --heal-at=1s") {
			wantIn(t, ticketsim(t, exitUsage, many, single), "has no effect with "+strings.Fields(many)[0])
		}
	}
	for args, want := range map[string]string{
		"--canary --shrink":        "--shrink has no effect with --canary",
		"--load --shrink":          "--shrink has no effect with --load",
		"--load --go-back":         "--go-back has no effect with --load",
		"--load --key k":           "--key has no effect with --load",
		"--faults none --skip 1s":  "--skip has no effect",
		"--clients none --tasks 1": "--tasks has no effect",
		"--faults 0 --skip 59s":    "would be skipped",
		"--seeds=-1":               "must be positive",
		"--for 0s":                 "must be positive",
		"--faults 9999":            "no fault 9999",
		"--faults none,1":          "takes numbers",
		"--clients 0":              "no client 0",
		"--idle 1h":                "within the 60 s",
		"--explore small --seed 2": "--seed has no effect with --explore",
		"--explore small --canary": "--canary has no effect with --explore",
		"--explore huge":           "must be one of",
		"--explore large":          "must run at the top of the source tree",
		"--record":                 "requires --canary",
		"--bug nope":               "unknown bug",
	} {
		wantIn(t, ticketsim(t, exitUsage, args), want)
	}
}

func TestTheCommandRepeatsEveryReduction(t *testing.T) {
	for _, line := range []string{
		"ticketsim --seed 0",
		"ticketsim --seed 3 --load",
		"ticketsim --seed 3 --changes --go-back",
		"ticketsim --seed 3 --faults none --clients none",
		"ticketsim --seed 3 --faults 10,11 --clients 7,8 --tasks 1 --max-requests 9 --idle 4.5s --skip 100ms --heal-at 29s",
	} {
		f, err := parse(strings.Fields(line)[1:], io.Discard, io.Discard)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if got := f.command(); got != line {
			t.Errorf("got %s, want %s", got, line)
		}
	}
}

func TestCoverageListsSituations(t *testing.T) {
	need.Slow(t)
	wantIn(t, ticketsim(t, exitFine, "--coverage"), "\nResumedByOwner ", "\nfault depose ", "0 violations")
}
