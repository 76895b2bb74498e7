package main

import (
	"embed"
	"errors"
	"fmt"
	"io"
	"strings"

	"ticketing/test/model/clientsim"
	"ticketing/test/model/mutation"
)

//go:embed bugs/*.txt
var bugFiles embed.FS

// findPlantedBugs shows that the search can fail. It begins at seed for each bug that must cause a violation.
func findPlantedBugs(dir string, seed uint64, edits []edit, out io.Writer) error {
	bugs, err := mutation.Load(bugFiles)
	if err != nil {
		return err
	}
	flag, err := mutation.OverlayOf(dir, bugs)
	if err != nil {
		return err
	}
	planted, err := readOverlay(flag)
	if err != nil {
		return err
	}
	p, err := build(dir, planted, edits, out)
	if err != nil {
		return err
	}
	if !p.isExact {
		return errInexact
	}
	var failures []error
	for _, bug := range bugs {
		p.bug = bug.Name
		failures = append(failures, find(p, bug, seed, out))
	}
	return errors.Join(failures...)
}

func find(p *program, bug mutation.Bug, seed uint64, out io.Writer) error {
	runs := int(bug.Seed) // see the top of bugs/client.txt
	if strings.Contains(bug.Check, "/") {
		return findExcess(p, bug.Check, runs, out)
	}
	for report, err := range p.search(clientsim.Order{Seed: seed}, runs) {
		if err != nil {
			return fmt.Errorf("%s: %w", bug.Name, err)
		}
		for _, f := range report.Findings {
			if f.Kind() == bug.Check {
				fmt.Fprintf(out, "%-34s is found in run %d, seed %d: %s\n", bug.Name, report.Seed-seed+1, report.Seed, f.What)
				return nil
			}
		}
	}
	return fmt.Errorf("%d runs from seed %d do not find that %s violates %s", runs, seed, bug.Name, bug.Check)
}
