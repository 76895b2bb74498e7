package clientsim

import (
	"slices"
	"testing"
	"time"
)

// Order is what the command simulate asks of a worker process.
type Order struct {
	Seed   uint64
	Digest bool   // report the digest of the trace
	Trace  bool   // report the whole trace
	Tell   string // report the story of this kind of finding, if the run has one
}

// Report is a worker's answer.
type Report struct {
	Seed      uint64
	Findings  []Finding
	Simulated time.Duration
	Digest    uint64
	Trace     string
	Story     string
}

// Violation returns the first finding that has no excuse, if there is one.
func (r *Report) Violation() (f Finding, ok bool) {
	if i := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Excuse == noExcuse }); i >= 0 {
		return r.Findings[i], true
	}
	return Finding{}, false
}

// CarryOut plays the order's seed.
func (o Order) CarryOut(t *testing.T) Report {
	run := Play(t, Draw(o.Seed))
	report := Report{Seed: o.Seed, Findings: run.Findings, Simulated: run.Simulated}
	if o.Digest {
		report.Digest = run.Digest()
	}
	if _, ok := run.First(o.Tell); ok {
		run = Shrink(t, run, o.Tell)
		finding, _ := run.First(o.Tell)
		report.Story = run.Story(finding)
	}
	if o.Trace {
		report.Trace = run.Trace()
	}
	return report
}
