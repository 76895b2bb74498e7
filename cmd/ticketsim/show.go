package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"ticketing/jepsen/report"
	"ticketing/test/model/sim"
)

// show prints a run and returns the exit code. A failure outranks a usage error.
func show(f *flags, r sim.Result, stdout, stderr io.Writer) int {
	code := exitCode(r)
	if f.filtered() {
		lines := r.Filter(f.Key, f.Request)
		printLines(lines, stdout)
		if len(lines) == 0 {
			fmt.Fprintf(stderr, "ticketsim: the filter matches nothing: the run has %d requests, on keys named like key-0 and key-0.1\n", r.Requests)
			code = cmp.Or(code, exitUsage)
		}
	}
	if f.HTML != "" {
		if err := writeTimeline(f, r); err != nil {
			fmt.Fprintln(stderr, "ticketsim: --html:", err)
			code = cmp.Or(code, exitUsage)
		}
	}
	switch {
	case r.Failed():
		printFailure(f, r, stdout)
	case f.Load:
		fmt.Fprintf(stdout, "%s\nhash %016x\n", extent(r), r.Hash)
	default:
		fmt.Fprintf(stdout, "%s, %+v\nhash %016x\n", extent(r), r.Stats, r.Hash)
	}
	return code
}

func (f *flags) filtered() bool { return len(f.Key)+len(f.Request) > 0 }

func extent(r sim.Result) string {
	return fmt.Sprintf("seed %d: %.1f simulated seconds, %d requests, %d faults, %d clients, %d nodes",
		r.Seed, r.Simulated.Seconds(), r.Requests, len(r.Faults), len(r.Clients), r.Members)
}

func printLines(lines []sim.Line, stdout io.Writer) {
	for _, l := range lines {
		fmt.Fprintln(stdout, l)
	}
}

var headings = map[sim.Check]string{sim.Recovery: "STUCK", sim.Inconclusive: "INCONCLUSIVE"}

// printFailure ends with the command that reproduces the failure.
func printFailure(f *flags, r sim.Result, stdout io.Writer) {
	fmt.Fprintln(stdout, extent(r))
	if lines := r.LeadUp(); len(lines) > 0 && !f.Verbose && !f.filtered() {
		fmt.Fprintln(stdout, "\nThe last related events:")
		printLines(lines, stdout)
	}
	failure := r.Failure
	fmt.Fprintf(stdout, "\n%s: %s\n", cmp.Or(headings[failure.Check], "VIOLATION"), failure.Summary)
	fmt.Fprintf(stdout, "  check:     %s, at %.6f s\n", failure.Check, r.Simulated.Seconds())
	for _, line := range failure.Details {
		fmt.Fprintln(stdout, " ", line)
	}
	fmt.Fprintf(stdout, "\nto see more, add one of: %s\n", strings.Join(nextSteps(f, failure), ", "))
	fmt.Fprintf(stdout, "failing seed %d; to reproduce: %s\n", r.Seed, f.command())
}

func nextSteps(f *flags, failure *sim.Failure) (steps []string) {
	if f.Load {
		return []string{"-v"}
	}
	if !f.Shrink {
		steps = append(steps, "--shrink")
	}
	if len(failure.Keys) > 0 {
		steps = append(steps, "--key "+failure.Keys[0])
	}
	if len(failure.Requests) > 0 {
		steps = append(steps, fmt.Sprint("--request ", failure.Requests[0]))
	}
	return append(steps, "--html FILE", "-v")
}

func writeTimeline(f *flags, r sim.Result) error {
	r.Timeline.Command, r.Timeline.Bug, r.Timeline.Version = f.command(), f.Bug, version
	var page bytes.Buffer
	if err := report.HTML(&page, r.Timeline); err != nil {
		return err
	}
	return os.WriteFile(f.HTML, page.Bytes(), 0o644)
}
