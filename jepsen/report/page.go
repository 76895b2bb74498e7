package report

import (
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"path"
	"slices"
	"strings"

	"ticketing/jepsen/checker"
	"ticketing/jepsen/record"
)

var (
	//go:embed page.html
	pageHTML string
	//go:embed first.html
	firstHTML string
	//go:embed bank.html
	bankHTML string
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
	Checks   []check
	LeftOut  int // of the events
	Drawing  drawing
	Style    template.CSS
	Script   template.JS
	Violated bool
	First    *firstViolation
	Crashes  []crash
	Phases   []phase
	Bank     *checker.BankTally
	Keys     int // that were granted
}

// phase is a calm phase or a fault, with its counts.
type phase struct {
	record.Phase
	Of event
}

// check is a verdict as it is shown.
type check struct {
	Name, Result string
	Findings     []string
	MoreFindings int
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
// w's, or says that r names a request or an event that it does not have.
func HTML(w io.Writer, r *record.Run) error {
	checks, err := checksOf(r)
	if err != nil {
		return err
	}
	outcome, exit := r.Outcome()
	holds := holdsOf(r)
	p := page{
		Run: r, Outcome: outcome, Exit: exit, Checks: checks, Style: pageCSS, Script: pageJS,
		Violated: outcome == record.Violated, First: firstOf(r, holds), Crashes: crashesOf(r), Keys: len(holds),
		Bank: checker.TallyBank(r),
	}
	if p.Phases, err = phasesOf(r); err != nil {
		return err
	}
	if p.First == nil {
		p.Drawing = draw(r, checks, holds, record.Violation{})
	} else {
		p.Drawing = draw(r, checks, holds, p.First.Violation)
		p.Drawing.First = &p.First.Seconds
	}
	p.LeftOut = len(r.Events) - len(p.Drawing.Events)
	return template.Must(template.New("page").Funcs(template.FuncMap{"join": join}).Parse(pageHTML+firstHTML+bankHTML)).Execute(w, p)
}

func phasesOf(r *record.Run) (list []phase, err error) {
	for _, p := range r.Phases[:min(len(r.Phases), eventsMost)] {
		if p.Event < 0 || p.Event >= len(r.Events) {
			return nil, fmt.Errorf("a phase names event %d, but the run has only %d", p.Event, len(r.Events))
		}
		list = append(list, phase{p, eventOf(&r.Events[p.Event], r.Nodes)})
	}
	return list, nil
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
			for _, finding := range v.Findings[:min(len(v.Findings), findingsMost)] {
				c.Findings = append(c.Findings, cut(finding))
			}
			c.MoreFindings = len(v.Findings) - len(c.Findings)
			named := v.Ops
			if v.First != nil {
				named = slices.Concat(named, v.First.Ops)
			}
			for _, i := range named {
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
	protocol := fmt.Sprint("wire ", o.Wire)
	if o.HTTP {
		protocol = "HTTP"
	}
	s := fmt.Sprintf("%s, workload %s, %s", cut(o.String()), o.Workload, protocol)
	if o.Indeterminate {
		s += ", reported as indeterminate"
	}
	if o.Node != 0 {
		s += fmt.Sprintf(", sent to node %d", o.Node)
	}
	if o.RelayedTo != 0 {
		s += fmt.Sprintf(", relayed to node %d", o.RelayedTo)
	}
	return s
}

// join lists node numbers.
func join(nodes []int) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(nodes), "[]"), " ", ", ")
}

// Program is the tool that made the run, for the title.
func (p page) Program() string {
	program, _, _ := strings.Cut(p.Run.Command, " ")
	return path.Base(cmp.Or(program, "ticketjepsen"))
}

// Short reports whether there is less of something than is wanted, for the template.
func (p page) Short(c record.Count) bool { return c.Value < c.Least }

// Kinds are the kinds of faults in the run, for the legend.
func (p page) Kinds() []string {
	var kinds []string
	for _, e := range p.Drawing.Events {
		if e.Fault && !slices.Contains(kinds, e.Kind) {
			kinds = append(kinds, e.Kind)
		}
	}
	slices.Sort(kinds)
	return kinds
}
