// Package report draws histogram logs on one HTML page. The page has no script and needs no network. Whatever comes
// from a log goes through html/template, so it stays text.
package report

import (
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"ticketing/benchmarks"
)

//go:embed page.html
var pageText string

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{"number": number, "millis": millis}).Parse(pageText))

// page is what page.html shows.
type page struct {
	Title       string
	Systems     []*system
	Unlike      string // the flags in which the loads of the systems differ
	AgainstRate []*chart
	Timelines   []timeline
	Settings    []settingsGroup
}

// colours is how many page.html has. Further systems repeat them, and are told apart by their numbers.
const colours = 8

// system is a server under one kind of load, with its runs from all logs.
type system struct {
	Number int // from 1
	Name   string
	Runs   []*run
	setup  *benchmarks.Setup // of its first run
}

// Class gives the system its colour.
func (s *system) Class() string { return fmt.Sprint("system", (s.Number-1)%colours) }

type run struct {
	benchmarks.LoggedRun
	Total benchmarks.Interval
	file  string
}

// rate is 0 for a closed loop.
func (r *run) rate() float64 { return r.Setup.Rate() }

// Asked is the rate as the user gave it.
func (r *run) Asked() string {
	if r.rate() == 0 {
		return "max"
	}
	return number(r.rate())
}

// Remarks is empty for an ordinary run.
func (r *run) Remarks() string {
	if r.Ending == nil {
		return "cut short"
	}
	return strings.Join(r.Ending.Remarks(), "; ")
}

// Write draws logs, of which there must be at least one.
func Write(w io.Writer, title string, logs []benchmarks.Log) error {
	p := page{Title: title}
	for _, log := range logs {
		p.add(log)
	}
	p.AgainstRate = []*chart{againstRate(p.Systems, 50), againstRate(p.Systems, 99)}
	p.Settings = settingsOf(p.Systems)
	p.Unlike = strings.Join(unlikeLoads(p.Systems), ", ")
	return pageTemplate.Execute(w, p)
}

// add gives a log one timeline for each system in it. There are several only if logs were put together by hand.
func (p *page) add(log benchmarks.Log) {
	runsOf := map[*system][]*run{}
	for _, logged := range log.Runs {
		slices.SortStableFunc(logged.Seconds, func(a, b benchmarks.Interval) int { return a.Start.Compare(b.Start) })
		r := &run{LoggedRun: logged, Total: benchmarks.Sum(logged.Seconds), file: log.File}
		s := p.systemOf(r)
		s.Runs = append(s.Runs, r)
		runsOf[s] = append(runsOf[s], r)
	}
	for _, s := range p.Systems {
		if runs := runsOf[s]; runs != nil {
			p.Timelines = append(p.Timelines, newTimeline(s, runs))
		}
	}
}

// systemOf adds a system unless an earlier run differs from r in nothing but its rate and duration.
func (p *page) systemOf(r *run) *system {
	for _, s := range p.Systems {
		if r.Setup.Label == s.setup.Label && maps.Equal(lasting(r.Setup), lasting(s.setup)) {
			return s
		}
	}
	s := &system{Number: len(p.Systems) + 1, setup: r.Setup}
	s.Name = cmp.Or(r.Setup.Label, strings.TrimSpace(r.Setup.Server.Target+" "+r.Setup.Server.Version))
	if slices.ContainsFunc(p.Systems, func(other *system) bool { return other.Name == s.Name }) {
		s.Name += " (" + r.file + ")"
	}
	p.Systems = append(p.Systems, s)
	return s
}

// lasting are the facts of a setup without its durations.
func lasting(s *benchmarks.Setup) map[benchmarks.Fact]string {
	facts := s.Facts()
	delete(facts, benchmarks.Fact{Group: benchmarks.AboutLoad, Name: "for"})
	delete(facts, benchmarks.Fact{Group: benchmarks.AboutLoad, Name: "warm-up"})
	return facts
}

func date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
