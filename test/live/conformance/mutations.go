package main

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"ticketing/test/model/mutation"
	"ticketing/test/model/mutation/active"
)

const builtMutant = ".cache/conformance/go-mutant"

//go:embed bugs/*.txt
var bugFiles embed.FS

// ruleOf returns the rule whose scenarios must catch a bug.
func ruleOf(bug mutation.Bug) string { return strings.ReplaceAll(bug.Check, "-", " ") }

// mutantBuild returns the command that builds the Go adapter with all bugs. It needs the files
// that mutantBuild writes into dir.
func mutantBuild(dir string) ([]string, error) {
	bugs, err := mutation.Load(bugFiles)
	if err != nil {
		return nil, err
	}
	overlay, err := mutation.OverlayOf(dir, bugs)
	return goBuild(builtMutant, overlay, "./"+adaptersDir+"/go"), err
}

// checkMutations runs each rule's scenarios with each of its bugs. It also runs them with the
// same program and no bug, since a scenario that always fails would catch everything.
func checkMutations(w *world) error {
	bugs, err := mutation.Load(bugFiles)
	if err != nil {
		return err
	}
	sound := &client{name: "no bug", command: []string{builtMutant}}
	if err := sound.introduce(w); err != nil {
		return err
	}
	var mutants []*client
	var jobs []job
	for _, bug := range bugs {
		mutant := new(*sound)
		mutant.name, mutant.env = bug.Name, []string{active.Variable + "=" + bug.Name}
		for _, s := range w.selected() {
			if s.group != ruleOf(bug) {
				continue
			}
			if !slices.Contains(mutants, mutant) {
				mutants = append(mutants, mutant)
			}
			jobs = append(jobs, job{mutant, s, s.topologies(false)[0]})
		}
	}
	if len(mutants) == 0 {
		return fmt.Errorf("no mutation belongs to the %d selected scenarios", len(w.selected()))
	}
	for _, s := range w.selected() {
		if slices.ContainsFunc(bugs, func(bug mutation.Bug) bool { return ruleOf(bug) == s.group }) {
			jobs = append(jobs, job{sound, s, s.topologies(false)[0]})
		}
	}
	results := w.runAll(jobs, func(r result) {
		if w.verbose || r.failure != nil && (r.client == sound || r.failure.ofDriver) {
			fmt.Print(r.describe(w.verbose))
		}
	})
	catches, allCaught := listCatches(mutants, results)
	control, passed := summarize([]*client{sound}, results)
	if fmt.Print(catches, control); !allCaught || !passed {
		return errReported
	}
	return nil
}

// listCatches says which scenarios have failed through the fault of each mutant.
func listCatches(mutants []*client, results []result) (text string, allCaught bool) {
	allCaught = true
	for _, mutant := range mutants {
		var catches []string
		for _, r := range results {
			if r.client == mutant && r.failure != nil && !r.failure.ofDriver {
				catches = append(catches, fmt.Sprintf("      %s: %s\n", r.scenario, r.failure.text))
			}
		}
		if slices.Sort(catches); catches == nil {
			text, allCaught = text+"NOT CAUGHT "+mutant.name+"\n", false
		} else {
			text += "caught " + mutant.name + "\n" + strings.Join(catches, "")
		}
	}
	return text, allCaught
}
