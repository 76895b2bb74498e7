package report

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"ticketing/jepsen/record"
)

var (
	//go:embed page.html
	pageHTML string
	//go:embed page.css
	pageCSS template.CSS
	//go:embed page.js
	pageJS template.JS
)

// page is what the template shows.
type page struct {
	Run      *record.Run
	Outcome  string
	Exit     int
	Length   float64 // seconds
	Clients  int
	Checks   []check
	Events   []event
	LeftOut  int // of the events
	Drawing  drawing
	Style    template.CSS
	Script   template.JS
	Violated bool
}

// check is a verdict as it is shown.
type check struct {
	Name, Result string
	Told         []string
	MoreTold     int
	Requests     []request
	MoreRequests int
}

// request is one that a verdict names.
type request struct {
	Op   int // its place in record.Run.Ops
	Text string
}

// HTML writes the page of a run: one file, which loads nothing. It needs verdicts
// and counts, if there are any, to be in r, and does not change it. The error is
// w's, or says that a verdict names a request that is not in the run.
func HTML(w io.Writer, r *record.Run) error {
	checks, err := checksOf(r)
	if err != nil {
		return err
	}
	outcome, exit := record.Outcome(r.Verdicts)
	d := draw(r, checks)
	return template.Must(template.New("page").Parse(pageHTML)).Execute(w, page{
		Run: r, Outcome: outcome, Exit: exit, Length: d.End, Clients: len(d.Lanes), Checks: checks,
		Events: d.Events, LeftOut: len(r.Events) - len(d.Events), Drawing: d,
		Style: pageCSS, Script: pageJS,
		Violated: outcome == record.Violated,
	})
}

// checksOf are the verdicts, the worst first.
func checksOf(r *record.Run) ([]check, error) {
	var checks []check
	for _, result := range []string{record.Violated, record.Inconclusive, record.Vacuous, record.OK} {
		for _, v := range r.Verdicts {
			if v.Result != result {
				continue
			}
			c := check{Name: v.Check, Result: v.Result}
			for _, told := range v.Told[:min(len(v.Told), toldMost)] {
				c.Told = append(c.Told, cut(told))
			}
			c.MoreTold = len(v.Told) - len(c.Told)
			for _, i := range v.Ops {
				if i < 0 || i >= len(r.Ops) {
					return nil, fmt.Errorf("the verdict on %q names request %d, but the run has only %d", v.Check, i, len(r.Ops))
				}
			}
			for _, i := range v.Ops[:min(len(v.Ops), requestsMost)] {
				c.Requests = append(c.Requests, request{Op: i, Text: words(&r.Ops[i])})
			}
			c.MoreRequests = len(v.Ops) - len(c.Requests)
			checks = append(checks, c)
		}
	}
	return checks, nil
}

// words is a request and its answer, and where it came from.
func words(o *record.Op) string {
	s := fmt.Sprintf("%s, workload %s, protocol version %d", cut(o.String()), o.Workload, o.Wire)
	if o.Indeterminate {
		s += ", reported as indeterminate"
	}
	if o.Node != 0 {
		s += fmt.Sprintf(", sent to node %d", o.Node)
	}
	return s
}

// Whom lists the nodes that an event concerns, for the template.
func (e event) Whom() string { return strings.Trim(fmt.Sprint(e.Nodes), "[]") }

// Short reports whether there is less of something than is wanted, for the template.
func (p page) Short(c record.Count) bool { return c.Value < c.Least }

// Kinds are the kinds of faults in the run, for the legend.
func (p page) Kinds() []string {
	var kinds []string
	for _, e := range p.Events {
		if e.Fault && !slices.Contains(kinds, e.Kind) {
			kinds = append(kinds, e.Kind)
		}
	}
	slices.Sort(kinds)
	return kinds
}
