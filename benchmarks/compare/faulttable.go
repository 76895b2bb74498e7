package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

const (
	// faultHome is apart from the other results, where only the latest of each figure counts. Here every run of a commit does.
	faultHome = "benchmarks/faults"
	faultPage = "docs/COMPARISON.md"
)

// recordFaults adds a run to the earlier ones of its commit, and deletes those of other commits.
func recordFaults(measured results, home string) error {
	if err := measured.appendTo(home); err != nil {
		return err
	}
	all, err := readResults(home)
	if err != nil {
		return err
	}
	// The first run changes the page, which makes the tree dirty for the second.
	commit := func(run results) string { return strings.TrimSuffix(run[0].Commit, "-dirty") }
	for _, run := range all.comparisons() {
		if commit(run) == commit(measured) {
			continue
		}
		if err := os.Remove(run[0].file(home)); err != nil {
			return err
		}
	}
	return nil
}

func drawFaults() error {
	all, err := readResults(faultHome)
	if err != nil {
		return err
	}
	return updateFaultTable(all, faultPage)
}

const faultTableBegin = "<!-- Generated from benchmarks/faults by `benchmarks/run draw`. -->\n"

// updateFaultTable writes the table and its caption into a page.
func updateFaultTable(all results, file string) error {
	runs := "One run of the table"
	if count := len(all.comparisons()); count > 1 {
		runs = fmt.Sprintf("The range of %d runs of the table", count)
	}
	m := all[0].machine
	caption := fmt.Sprintf("\n%s on %d processors, with the code for %s (commit %s), etcd %s and Redis %s.\n", runs, m.CPUs, m.Release, m.Commit, m.Etcd, m.Redis)
	table := faultPlan{systems: faultSystems, faults: faultKinds}.table(all)
	return replaceGenerated(file, faultTableBegin, table+caption+m.networkStack()+"\n")
}

func (m machine) networkStack() string {
	return fmt.Sprintf("The kernel is %s, and TCP's congestion control is %s.", m.Kernel, strings.ToUpper(m.Congestion))
}

func (plan faultPlan) table(all results) string {
	var text strings.Builder
	text.WriteString("| Overlaps / locks lost / seconds without a grant |")
	for _, s := range plan.systems {
		fmt.Fprintf(&text, " %s |", s.title)
	}
	fmt.Fprintf(&text, "\n|---|%s\n", strings.Repeat("---|", len(plan.systems)))
	row := func(title string, f fault, cell func(results) string) {
		fmt.Fprintf(&text, "| %s |", title)
		for _, s := range plan.systems {
			trials := slices.DeleteFunc(slices.Clone(all), func(r record) bool { return r.Load != f.name || r.Variant != s.name })
			fmt.Fprintf(&text, " %s |", cell(trials))
		}
		text.WriteString("\n")
	}
	for _, f := range plan.faults {
		row(f.title, f, faultCell)
		if plan.runsOf(f) > 1 {
			row("… the locks lost in each trial", f, lossesCell)
		}
	}
	return text.String()
}

// lossesCell lists every trial, because a range does not show whether its upper end is rare or common.
func lossesCell(trials results) string {
	var counts []string
	for _, lost := range slices.Sorted(slices.Values(trialFigures(trials, "lost"))) {
		counts = append(counts, thousands(lost))
	}
	return strings.Join(counts, ", ")
}

// faultCell shows harm in bold.
func faultCell(trials results) string {
	if len(trials) == 0 {
		return "not measured"
	}
	harm := func(name string) string {
		text := figureRange(trials, name, thousands)
		if text == "0" {
			return text
		}
		return "**" + text + "**"
	}
	seconds := func(s float64) string {
		if s < 9.95 {
			return fmt.Sprintf("%.1f", s)
		}
		return fmt.Sprintf("%.0f", s)
	}
	return harm("overlaps") + "/" + harm("lost") + "/" + figureRange(trials, "gap_s", seconds)
}

func trialFigures(trials results, name string) (values []float64) {
	for _, r := range trials {
		value, _ := r.figure(name)
		values = append(values, value)
	}
	return values
}

func figureRange(trials results, name string, format func(float64) string) string {
	values := trialFigures(trials, name)
	return strings.Join(slices.Compact([]string{format(slices.Min(values)), format(slices.Max(values))}), "–")
}
