// Command simulate runs the client simulator. docs/internals/CLIENT-SIMULATOR.md describes it.
//
//	go run ./test/model/clientsim/simulate -seed 1 -runs 1000
//	go run ./test/model/clientsim/simulate -seed 361 -runs 1 -tell lock-is-kept/no-way
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"ticketing/test/model/clientsim"
)

type options struct {
	seed                    uint64
	runs                    int
	tell                    string
	trace, digests, planted bool
	excuses, record         bool
}

func main() {
	var o options
	flag.Uint64Var(&o.seed, "seed", 1, "the first seed")
	flag.IntVar(&o.runs, "runs", 100, "how many seeds to play")
	flag.StringVar(&o.tell, "tell", "", "tell the story of the first finding of this `kind`, as the summary names it, and stop")
	flag.BoolVar(&o.trace, "trace", false, "print all that happens in each run, or in the shortened run of a story")
	flag.BoolVar(&o.digests, "digests", false, "print a digest of each run, to show that a change of the client changes no behaviour")
	flag.BoolVar(&o.planted, "planted", false, "require that the search finds each bug in the folder bugs")
	flag.BoolVar(&o.excuses, "excuses", false, "also play the fixed seeds, and compare how often each excuse is used with excuses.txt")
	flag.BoolVar(&o.record, "record", false, "play only the fixed seeds, and write excuses.txt")
	flag.Parse()
	if flag.NArg() > 0 || o.runs < 1 {
		flag.Usage()
		os.Exit(2)
	}
	if err := run(o, exactEdits, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "simulate:", err)
		os.Exit(1)
	}
}

func run(o options, edits []edit, out io.Writer) error {
	dir, err := os.MkdirTemp("", "clientsim")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if o.planted {
		return findPlantedBugs(dir, o.seed, edits, out)
	}
	p, err := build(dir, overlay{}, edits, out)
	if err != nil {
		return err
	}
	switch {
	case (o.excuses || o.record) && !p.isExact:
		return errInexact
	case o.record:
		return recordExcuses(p, out)
	case o.tell != "":
		return tellFirst(p, o, out)
	}
	if _, err := searchForViolations(p, o, out); err != nil || !o.excuses {
		return err
	}
	return checkExcuses(p, out)
}

var errInexact = errors.New("seeds must repeat their runs: fit the edits in test/model/clientsim/simulate/overlay.go to this Go, " +
	"or use a Go that is not in the module cache")

func searchForViolations(p *program, o options, out io.Writer) (summary summary, _ error) {
	var failed *clientsim.Report
	for report, err := range p.search(clientsim.Order{Seed: o.seed, Digest: o.digests, Trace: o.trace}, o.runs) {
		if err != nil {
			return summary, err
		}
		if fmt.Fprint(out, report.Trace); o.digests {
			fmt.Fprintf(out, "seed %d: %016x\n", report.Seed, report.Digest)
		}
		summary.add(&report)
		if _, ok := report.Violation(); ok && failed == nil {
			failed = &report
		}
	}
	summary.print(out)
	if failed != nil {
		violation, _ := failed.Violation()
		if err := tell(p, clientsim.Order{Seed: failed.Seed, Tell: violation.Kind()}, out); err != nil {
			return summary, err
		}
		return summary, fmt.Errorf("seed %d violates %s: %s", failed.Seed, violation.Property, violation.What)
	}
	if p.isExact {
		return summary, checkRepeat(p, o.seed, out)
	}
	return summary, nil
}

func tellFirst(p *program, o options, out io.Writer) error {
	for report, err := range p.search(clientsim.Order{Seed: o.seed}, o.runs) {
		if err != nil {
			return err
		}
		if slices.ContainsFunc(report.Findings, func(f clientsim.Finding) bool { return f.Kind() == o.tell }) {
			return tell(p, clientsim.Order{Seed: report.Seed, Tell: o.tell, Trace: o.trace}, out)
		}
	}
	return fmt.Errorf("no run has a finding of the kind %q", o.tell)
}

func tell(p *program, order clientsim.Order, out io.Writer) error {
	report, err := p.askOnce(order)
	switch {
	case err != nil:
		return err
	case report.Story == "":
		fmt.Fprintf(out, "\nSeed %d has no story, because it went another way the second time.\n", order.Seed)
	default:
		fmt.Fprintf(out, "%s\nSeed %d, without the faults and users that it does not need:\n%s", report.Trace, order.Seed, report.Story)
		fmt.Fprintf(out, "Repeat with: go run ./test/model/clientsim/simulate -seed %d -runs 1 -tell %s\n", order.Seed, order.Tell)
	}
	return nil
}

// checkRepeat plays a seed as the first run of a process, and again after another run.
func checkRepeat(p *program, seed uint64, out io.Writer) error {
	w, err := p.start()
	if err != nil {
		return err
	}
	defer w.stop()
	inNewProcess, err1 := p.askOnce(clientsim.Order{Seed: seed, Digest: true})
	_, err2 := w.ask(clientsim.Order{Seed: seed + 1})
	afterAnother, err3 := w.ask(clientsim.Order{Seed: seed, Digest: true})
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	if inNewProcess.Digest != afterAnother.Digest {
		return fmt.Errorf("seed %d does not repeat its run: the overlay misses a source of randomness", seed)
	}
	fmt.Fprintf(out, "Seed %d repeats its run exactly.\n", seed)
	return nil
}

// summary counts the runs that have each kind of finding.
type summary struct {
	runs      int
	simulated time.Duration
	seeds     map[string][]uint64 // by kind
}

func (s *summary) add(r *clientsim.Report) {
	if s.runs++; s.seeds == nil {
		s.seeds = map[string][]uint64{}
	}
	s.simulated += r.Simulated
	for _, f := range r.Findings {
		if seeds := s.seeds[f.Kind()]; !slices.Contains(seeds, r.Seed) {
			s.seeds[f.Kind()] = append(seeds, r.Seed)
		}
	}
}

func (s *summary) counts() counts {
	c := counts{}
	for kind, seeds := range s.seeds {
		c[kind] = len(seeds)
	}
	return c
}

func (s *summary) print(out io.Writer) {
	const seedsShown = 5
	fmt.Fprintf(out, "%d runs have simulated %.1f hours. These are the findings, as PROPERTY/EXCUSE:\n", s.runs, s.simulated.Hours())
	for _, kind := range slices.Sorted(maps.Keys(s.seeds)) {
		seeds := s.seeds[kind]
		fmt.Fprintf(out, "%7d runs  %-34s first in %v\n", len(seeds), kind, seeds[:min(len(seeds), seedsShown)])
	}
}
