package report

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/benchmarks"
)

// settingsGroup is a part of the table of settings, which has a column for each system.
type settingsGroup struct {
	Title string
	Rows  []settingsRow
}

type settingsRow struct {
	Name   string
	Values []string
}

var groupTitles = map[string]string{
	benchmarks.AboutServer: "Server", benchmarks.AboutLoad: "Load", benchmarks.AboutSettings: "Settings of the server",
}

func settingsOf(systems []*system) []settingsGroup {
	row := func(name string, of func(*run) string) settingsRow {
		r := settingsRow{Name: name}
		for _, s := range systems {
			r.Values = append(r.Values, distinct(s.Runs, of))
		}
		return r
	}
	ofSetup := func(name string, of func(*benchmarks.Setup) string) settingsRow {
		return row(name, func(r *run) string { return of(r.Setup) })
	}
	began := settingsRow{Name: "began"}
	var facts []map[benchmarks.Fact]string
	for _, s := range systems {
		began.Values = append(began.Values, date(s.Runs[0].Total.Start))
		for _, r := range s.Runs {
			facts = append(facts, r.Setup.Facts())
		}
	}
	groups := []settingsGroup{{"Run", []settingsRow{
		began,
		row("log", func(r *run) string { return r.file }),
		ofSetup("ticketbench", func(s *benchmarks.Setup) string { return s.Generator.Version }),
		ofSetup("generator's machine", func(s *benchmarks.Setup) string {
			return fmt.Sprintf("%s, %d CPUs", s.Generator.Host, s.Generator.CPUs)
		}),
	}}}
	unknown := ofSetup("not recorded", func(s *benchmarks.Setup) string { return s.Server.Unknown })
	if strings.Join(unknown.Values, "") != "" {
		groups[0].Rows = append(groups[0].Rows, unknown)
	}
	for _, fact := range benchmarks.SortedFacts(facts...) {
		if title := groupTitles[fact.Group]; groups[len(groups)-1].Title != title {
			groups = append(groups, settingsGroup{Title: title})
		}
		last := &groups[len(groups)-1]
		last.Rows = append(last.Rows, ofSetup(fact.Name, func(s *benchmarks.Setup) string { return s.Facts()[fact] }))
	}
	return groups
}

// distinct lists the values that the runs have.
func distinct(runs []*run, of func(*run) string) string {
	var values []string
	for _, r := range runs {
		if value := of(r); value != "" && !slices.Contains(values, value) {
			values = append(values, value)
		}
	}
	return strings.Join(values, "; ")
}

// unlikeLoads names the flags that make the comparison of the systems unfair. Only Redis can have --redis-wait.
func unlikeLoads(systems []*system) (flags []string) {
	var all []map[benchmarks.Fact]string
	for _, s := range systems {
		all = append(all, lasting(s.setup))
	}
	for _, fact := range benchmarks.SortedFacts(all...) {
		differs := slices.ContainsFunc(all, func(facts map[benchmarks.Fact]string) bool { return facts[fact] != all[0][fact] })
		if differs && fact.Group == benchmarks.AboutLoad && fact.Name != "redis-wait" {
			flags = append(flags, "--"+fact.Name)
		}
	}
	return flags
}
