package main

import (
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"ticketing/test/model/clientsim"
)

// A client can get worse without a violation, if its users suffer more often where the fault excuses that. So the runs
// with each excuse are counted over fixed seeds, and compared with a record.

const (
	fixedRuns   = 1000 // the seeds from 1 to this
	recordPath  = "test/model/clientsim/simulate/excuses.txt"
	howToRecord = "go run ./test/model/clientsim/simulate -record"
)

//go:embed excuses.txt
var recorded string

// counts are how many runs have each kind of finding.
type counts map[string]int

func parseCounts(text string) (counts, error) {
	c := counts{}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var runs int
		var kind string
		if _, err := fmt.Sscan(line, &runs, &kind); err != nil {
			return nil, fmt.Errorf("%s has the line %q: %w", recordPath, line, err)
		}
		c[kind] = runs
	}
	return c, nil
}

func (c counts) String() string {
	text := fmt.Sprintf("# How many runs of the seeds 1 to %d have each finding. Written by: %s\n", fixedRuns, howToRecord)
	for _, kind := range slices.Sorted(maps.Keys(c)) {
		text += fmt.Sprintf("%4d %s\n", c[kind], kind)
	}
	return text
}

// slack is how far a count may stray from its record. Nearly any change of the client shifts the random draws within a
// run, though not its faults, and so moves a few runs in and out of each count.
func slack(record int) int { return 2 + int(math.Sqrt(float64(record))) }

// compare also fails for a count that has fallen, since its bound would no longer be tight.
func (c counts) compare(record counts) error {
	all := maps.Clone(record)
	maps.Copy(all, c)
	var failures []error
	for _, kind := range slices.Sorted(maps.Keys(all)) {
		if is, was := c[kind], record[kind]; max(is-was, was-is) > slack(was) {
			failures = append(failures, fmt.Errorf("%d of the fixed runs have %s, and the record is %d ± %d", is, kind, was, slack(was)))
		}
	}
	if failures == nil {
		return nil
	}
	return fmt.Errorf("%w\nMore runs mean that users suffer more often; -runs %d -tell KIND tells a story.\n"+
		"If the change is intended, record the counts anew with: %s", errors.Join(failures...), fixedRuns, howToRecord)
}

func countExcuses(p *program, out io.Writer) (counts, error) {
	s, err := searchForViolations(p, options{seed: 1, runs: fixedRuns}, out)
	return s.counts(), err
}

func checkExcuses(p *program, out io.Writer) error {
	record, err := parseCounts(recorded)
	if err != nil {
		return err
	}
	c, err := countExcuses(p, out)
	if err != nil {
		return err
	}
	return c.compare(record)
}

func recordExcuses(p *program, out io.Writer) error {
	c, err := countExcuses(p, out)
	if err != nil {
		return err
	}
	return os.WriteFile(recordPath, []byte(c.String()), 0o644)
}

// findExcess shows that the planted bug of p takes the count of one kind beyond its bound.
func findExcess(p *program, kind string, runs int, out io.Writer) error {
	record, err := parseCounts(recorded)
	if err != nil {
		return err
	}
	var s summary
	most := record[kind] + slack(record[kind])
	for report, err := range p.search(clientsim.Order{Seed: 1}, min(runs, fixedRuns)) {
		if err != nil {
			return fmt.Errorf("%s: %w", p.bug, err)
		}
		if s.add(&report); len(s.seeds[kind]) > most {
			fmt.Fprintf(out, "%-34s is found in fixed run %d: more than %d runs have %s\n", p.bug, s.runs, most, kind)
			return nil
		}
	}
	return fmt.Errorf("with %s, %d of the fixed runs have %s, and the bound is %d", p.bug, len(s.seeds[kind]), kind, most)
}
