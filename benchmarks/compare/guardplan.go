package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"ticketing/test/kit/cluster"
)

const guardUsage = `usage: benchmarks/run guard [-build VERSION] [-against VERSION,...] [-seed N] [-lossless] [LOAD...]
A VERSION is the number of the last release, or a commit. The cliffs and the neighbours run only without -build and LOAD.
  -build     the build to judge; by default that of the working tree
  -against   the builds to compare it with; by default the last release
  -seed      draws the loads drawn-1 and drawn-2; by default 1
  -lossless  instead of comparing, require three runs without a lost lock. A run counts if another build loses none`

// build is a ticketd and the Go client of the same source.
type build struct {
	name   string // as the user has given it
	commit string // empty for the working tree
}

var thisBuild = build{name: "this build"}

// program returns the name under which benchmarks/run puts one of the build's programs into bin.
func (b build) program(name string) string {
	if b.commit == "" {
		return name
	}
	return name + "-" + b.commit
}

// buildNamed finds the last release or a commit in this clone.
func buildNamed(name string) (build, error) {
	revision := name
	if name == cluster.LastRelease.Name {
		revision = cluster.LastRelease.Commit
	}
	commit, err := output("git", "rev-parse", "--quiet", "--verify", "--short=12", "--end-of-options", revision+"^{commit}")
	if err != nil {
		return build{}, fmt.Errorf("%q is neither the last release nor a commit of this clone. If the clone is shallow, run `git fetch --unshallow`", name)
	}
	return build{name: name, commit: commit}, nil
}

func buildNames(builds []build) string {
	var names []string
	for _, b := range builds {
		names = append(names, b.name)
	}
	return strings.Join(names, ",")
}

// guardPlan is what one run of the guard does.
type guardPlan struct {
	judged     build
	against    []build
	seed       uint64
	scenarios  []scenario
	lossless   bool // see trial.requireLossless
	withBounds bool // the cliffs and the neighbours run too
}

// planGuard reads the arguments that follow "guard". find is buildNamed, except in tests.
func planGuard(args []string, find func(name string) (build, error)) (plan guardPlan, err error) {
	flags := flag.NewFlagSet("guard", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	judged := flags.String("build", "", "")
	against := flags.String("against", cluster.LastRelease.Name, "")
	flags.Uint64Var(&plan.seed, "seed", 1, "")
	flags.BoolVar(&plan.lossless, "lossless", false, "")
	if err := flags.Parse(args); errors.Is(err, flag.ErrHelp) {
		return guardPlan{}, errors.New(guardUsage)
	} else if err != nil {
		return guardPlan{}, fmt.Errorf("%w\n%s", err, guardUsage)
	}

	plan.judged = thisBuild
	if *judged != "" {
		if plan.judged, err = find(*judged); err != nil {
			return guardPlan{}, err
		}
	}
	for name := range strings.SplitSeq(*against, ",") {
		other, err := find(name)
		if err != nil {
			return guardPlan{}, err
		}
		if slices.Contains(plan.against, other) {
			return guardPlan{}, fmt.Errorf("-against names %s twice", name)
		}
		plan.against = append(plan.against, other)
	}
	plan.withBounds = plan.judged == thisBuild && flags.NArg() == 0
	plan.scenarios, err = chooseScenarios(slices.Concat(fixedScenarios, drawScenarios(plan.seed)), flags.Args())
	return plan, err
}

// chooseScenarios returns the named ones, or all if there are no names.
func chooseScenarios(all []scenario, names []string) (chosen []scenario, err error) {
	if len(names) == 0 {
		return all, nil
	}
	var known []string
	for _, s := range all {
		known = append(known, s.name)
	}
	for _, name := range names {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("unknown load %q: after the flags, name some of %s", name, strings.Join(known, ", "))
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// commandFor returns the command that does the same with only one load.
func (plan guardPlan) commandFor(s scenario) string {
	words := []string{"guard"}
	if plan.judged != thisBuild {
		words = append(words, "-build", plan.judged.name)
	}
	words = append(words, "-against", buildNames(plan.against), "-seed", fmt.Sprint(plan.seed))
	if plan.lossless {
		words = append(words, "-lossless")
	}
	return fmt.Sprintf("make bench BENCH=%q", strings.Join(append(words, s.name), " "))
}
