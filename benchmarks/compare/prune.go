package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// prune deletes the records that no page shows, and regenerates the pages.
func prune(home, readme string) error {
	all, err := readResults(home)
	if err != nil {
		return err
	}
	kept, err := all.shown()
	if err != nil {
		return err
	}
	// The new files are complete before the first old one goes.
	staging, err := os.MkdirTemp(home, "pruned")
	if err != nil {
		return err
	}
	defer os.RemoveAll(staging)
	if err := kept.appendTo(staging); err != nil {
		return err
	}
	for _, records := range all.comparisons() {
		err := os.Rename(records[0].file(staging), records[0].file(home))
		if os.IsNotExist(err) {
			err = os.Remove(records[0].file(home))
		}
		if err != nil {
			return err
		}
	}
	fmt.Printf("Kept %d of %d records in %s.\n", len(kept), len(all), filepath.Join(home, "results"))
	return draw(home, readme)
}

// shown leaves out the records without which the tables stay the same, beginning with the oldest. The variants of
// Redis stay or go together, because the slower one shows that the faster was chosen.
func (all results) shown() (results, error) {
	want, err := all.tables()
	if err != nil {
		return nil, err
	}
	// Each trial draws all pages. Most records go with their whole part, so trying the parts first saves many trials.
	part := func(r record) string { return fmt.Sprint(r.Time, r.Part) }
	figure := func(r record) string { return fmt.Sprint(r.Time, r.key()) }
	for _, groupOf := range []func(record) string{part, figure} {
		for _, records := range groupBy(all, groupOf) {
			group := groupOf(records[0])
			without := slices.DeleteFunc(slices.Clone(all), func(r record) bool { return r.Time == records[0].Time && groupOf(r) == group })
			got, err := without.tables()
			if err != nil {
				return nil, err
			}
			if got == want {
				all = without
			}
		}
	}
	return all, nil
}

// tables are what the pages show, without the lines that sum up all records.
func (all results) tables() (string, error) {
	r := newReport(all)
	r.all, r.Machines, r.Versions, r.Sources, r.Errors = nil, nil, nil, nil, 0
	var text strings.Builder
	err := errors.Join(templates.Execute(&text, r), templates.ExecuteTemplate(&text, "method", r))
	return text.String(), err
}
