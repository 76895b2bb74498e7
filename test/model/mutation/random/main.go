// Command random makes random small changes to the product, runs the tests and the simulator on
// each, and lists the changes that nothing noticed. docs/internals/TESTING.md says how to judge those.
//
//	go run ./test/model/mutation/random --dir .cache/random-mutants --seed 7 > survivors              # resume a run
//	go run ./test/model/mutation/random --dir .cache/again --only survivors                           # try them against new tests
//	go run ./test/model/mutation/random --dir .cache/all --mutate storage --test storage --count 9999 # all of one package
//
// The directory holds a copy of the tree, so that you can go on editing, and the file journal, which names the
// test that killed each mutant.
//
// A mutant deletes a statement, a "!" or a "+ 1", swaps an operator or min and max, or moves the boundary of a
// comparison. Panics, code outside functions and subpackages are left alone. The tests run with -short, the
// invariants and fixed seeds. Those of the server and of real processes do not run.
//
// The whole sample is compiled into one test binary for each package, and an environment variable
// enables mutants. The tests run cheapest first, each on the living mutants whose line it reaches, and
// up to 32 at a time. Only a group that fails is split.
//
// A kill takes two failures with that mutant alone, and then a pass without it. A test also fails if it
// takes about six times its usual processor time and 5 s more, six times its usual sleep and 15 s more, or
// six times its memory and 1 GB more. Wall time does not count, so a busy machine kills nothing.
//
// Gremlins, go-mutesting and Ooze do not fit. They compile and run the tests anew for each mutant, and
// here one such run takes most of a minute.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/alecthomas/kong"

	"ticketing/test/kit/tempdir"
)

type options struct {
	Dir         string   `help:"Directory for the copy of the tree, the binaries and the results. A run that finds results there resumes." required:"" type:"path"`
	Seed        uint64   `help:"Seed that draws the sample." default:"1"`
	Count       int      `help:"Number of mutants." default:"300"`
	Only        string   `help:"Instead of a sample, try the mutants in this list of survivors." type:"existingfile" placeholder:"FILE"`
	Mutate      []string `help:"Packages to change." default:"lock,consensus,node,storage"`
	Test        []string `help:"Packages whose tests run." default:"lock,lock/lockmodel,consensus,node,storage,test/model/sim"`
	Simulations int      `help:"Number of seeds for the simulator." default:"60"`
	MaxPercent  int      `help:"Fail if more than this percentage survives." default:"100"`
}

// Validate is called by kong.
func (o options) Validate() error {
	if o.Count < 1 || o.Simulations < 0 {
		return errors.New("--count must be positive, and --simulations not negative")
	}
	return nil
}

func main() {
	tempdir.PreferMemory()
	var o options
	command := kong.Parse(&o, kong.Description("List random small changes that no test notices. Run it in the repository's root."))
	command.FatalIfErrorf(run(".", o, os.Stdout, os.Stderr))
}

// run tries a sample of the module at root.
func run(root string, o options, survivors, progress io.Writer) error {
	s := suite{tree: filepath.Join(o.Dir, "tree"), binaries: filepath.Join(o.Dir, "build")}
	if err := os.MkdirAll(s.binaries, 0o755); err != nil {
		return err
	}
	j, err := openJournal(filepath.Join(o.Dir, "journal"), fmt.Sprintf("seed %d, count %d, list %q, packages %v", o.Seed, o.Count, o.Only, o.Mutate))
	if err != nil {
		return err
	}
	defer j.file.Close()
	if err := freeze(root, s.tree); err != nil {
		return err
	}
	sample, population, err := drawSample(s.tree, o)
	if err != nil {
		return err
	}
	fmt.Fprintf(progress, "Building and measuring the tests with %d of %d mutants, seed %d.\n", len(sample), population, o.Seed)
	tests, err := prepare(s, j, sample, o)
	if err != nil {
		return err
	}
	for i, t := range tests {
		before := len(j.killed)
		if err := runTest(s, j, t, sample); err != nil {
			return err
		}
		if len(j.killed) > before {
			fmt.Fprintf(progress, "%d mutants are left after test %d of %d, %s.\n", len(sample)-len(j.killed), i+1, len(tests), t)
		}
	}
	left := listSurvivors(survivors, j, tests, sample)
	fmt.Fprintf(progress, "%d of %d mutants survived.\n", left, len(sample))
	if 100*left > o.MaxPercent*len(sample) {
		return fmt.Errorf("more than %d%% of the mutants survived", o.MaxPercent)
	}
	return nil
}

// prepare builds and measures the tests, and returns them cheapest first.
func prepare(s suite, j *journal, sample []*mutant, o options) (tests []*test, err error) {
	overlay, err := writeOverlay(s.binaries, s.tree, sample)
	if err != nil {
		return nil, err
	}
	for _, pkg := range o.Test {
		built, err := s.build(pkg, overlay, o.Simulations)
		if err != nil {
			return nil, err
		}
		for _, t := range built {
			if j.measured[t.String()] == nil {
				if err := s.measure(t); err != nil {
					return nil, err
				}
				if err := j.record(event{Measured: t}); err != nil {
					return nil, err
				}
			}
			tests = append(tests, j.measured[t.String()])
		}
	}
	slices.SortStableFunc(tests, func(a, b *test) int {
		return cmp.Compare(a.Usage.Processor+a.Usage.Asleep, b.Usage.Processor+b.Usage.Asleep)
	})
	return tests, nil
}

// runTest runs t on the living mutants that it reaches.
func runTest(s suite, j *journal, t *test, sample []*mutant) error {
	if j.finished[t.String()] {
		return nil
	}
	var living []*mutant
	for _, number := range t.Reached {
		if m := sample[number-1]; !j.killed[m.String()] {
			living = append(living, m)
		}
	}
	h := hunt{test: t, try: s.try, kill: func(m *mutant, how outcome) error {
		return j.record(event{Killed: m.String(), By: fmt.Sprint(t, " ", how)})
	}}
	if err := h.among(living); err != nil {
		return err
	}
	return j.record(event{Finished: t.String()})
}

// listSurvivors prints a line for each, in the order of the source, and returns their number.
func listSurvivors(w io.Writer, j *journal, tests []*test, sample []*mutant) int {
	reachedBy := map[int]int{}
	for _, t := range tests {
		for _, number := range t.Reached {
			reachedBy[number]++
		}
	}
	survivors := slices.DeleteFunc(slices.Clone(sample), func(m *mutant) bool { return j.killed[m.String()] })
	slices.SortFunc(survivors, func(a, b *mutant) int {
		return cmp.Or(cmp.Compare(a.file.path, b.file.path), cmp.Compare(a.from, b.from), cmp.Compare(a.text, b.text))
	})
	for _, m := range survivors {
		fmt.Fprintf(w, "%s\t(in %s, reached by %d tests)\n", m, m.function.Name, reachedBy[m.number])
	}
	return len(survivors)
}
