package main

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// findFake knows every build but "nothing".
func findFake(name string) (build, error) {
	if name == "nothing" || name == "" {
		return build{}, errors.New("no such build")
	}
	return build{name: name, commit: "of-" + name}, nil
}

func mustPlan(t *testing.T, args string) guardPlan {
	t.Helper()
	plan, err := planGuard(strings.Fields(args), findFake)
	require.NoError(t, err)
	return plan
}

func TestTheGuardComparesWithTheLastRelease(t *testing.T) {
	plan := mustPlan(t, "")
	if plan.judged != thisBuild || buildNames(plan.against) != cluster.LastRelease.Name {
		t.Errorf("it compares %v with %v", plan.judged, plan.against)
	}
	if len(plan.scenarios) != 8 || !plan.withBounds {
		t.Errorf("it has %d loads; with the cliffs: %v", len(plan.scenarios), plan.withBounds)
	}
}

func TestEachBuildBringsItsOwnServerAndClient(t *testing.T) {
	got := strings.Join(needs(new(comparison).guardParts(mustPlan(t, "-against old"))), " ")
	if got != "actors actors-of-old ticketd ticketd-of-old" {
		t.Errorf("the guard needs %s", got)
	}
}

func TestThePrintedCommandRunsTheSameLoadAlone(t *testing.T) {
	for _, args := range []string{"", "-seed 4000000000 -build new -against a,b -lossless"} {
		whole := mustPlan(t, args)
		for _, s := range whole.scenarios {
			command := whole.commandFor(s)
			want := whole
			want.scenarios = []scenario{s}
			want.withBounds = false
			got := mustPlan(t, strings.TrimSuffix(strings.TrimPrefix(command, `make bench BENCH="guard`), `"`))
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s does %+v, want %+v", command, got, want)
			}
		}
	}
}

func TestTheGuardRefusesBadArguments(t *testing.T) {
	for args, want := range map[string]string{
		"drawn-3":         `unknown load "drawn-3"`,
		"drawn-1 -seed 2": "after the flags",
		"-seed many":      "invalid value",
		"-build nothing":  "no such build",
		"-against=":       "no such build",
		"-against a,a":    "names a twice",
		"-runs 5":         "usage:",
	} {
		if _, err := planGuard(strings.Fields(args), findFake); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", args, err, want)
		}
	}
}
