package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"ticketing/test/model/mutation/random/chosen"
)

// A test is one run of a test binary.
type test struct {
	Package string
	Name    string
	Flags   []string `json:",omitempty"`

	// Of a run without mutants:
	Usage   usage
	Reached []int // numbers of mutants
}

func (t *test) String() string {
	return strings.Join(append([]string{t.Package + "." + t.Name}, t.Flags...), " ")
}

// limit returns what a run with mutants may use before it counts as a failure.
func (t *test) limit() usage {
	return usage{
		Processor: 3*t.Usage.Processor + 300*time.Millisecond,
		Asleep:    3*t.Usage.Asleep + 400*time.Millisecond,
		Bytes:     3*t.Usage.Bytes + 500<<20,
	}
}

// limitWithoutMutants only keeps a broken test from running for ever.
var limitWithoutMutants = usage{Processor: 10 * time.Minute, Asleep: 10 * time.Minute, Bytes: 8 << 30}

// fixedSeeds makes a random test take the same path in every run, so that it reaches the same mutants.
var fixedSeeds = []string{"TEST_SEED=1", "RAPID_SEED=1"}

// The simulator's main test is run one seed at a time, which makes it cheap to repeat a failure.
const (
	simulatorPackage = "test/model/sim"
	simulatorTest    = "TestClustersKeepTheirPromises"
)

// A suite is the test binaries of a frozen tree, with a sample compiled in.
type suite struct {
	tree     string
	binaries string
}

func (s suite) binary(pkg string) string {
	return filepath.Join(s.binaries, strings.ReplaceAll(pkg, "/", "-")+".test")
}

// build compiles the tests of a package, and lists them.
func (s suite) build(pkg, overlay string, simulations int) (tests []*test, err error) {
	if _, err := output(s.tree, "go", "test", "-c", "-vet=off", "-tags", "invariants", overlay, "-o", s.binary(pkg), "./"+pkg); err != nil {
		return nil, err
	}
	names, err := output(filepath.Join(s.tree, pkg), s.binary(pkg), "-test.list", "^(Test|Fuzz|Example)")
	for name := range strings.FieldsSeq(names) {
		if pkg != simulatorPackage || name != simulatorTest {
			tests = append(tests, &test{Package: pkg, Name: name})
			continue
		}
		for i := range simulations {
			tests = append(tests, &test{Package: pkg, Name: name, Flags: []string{"-worlds=1", fmt.Sprint("-seed=", i+1)}})
		}
	}
	return tests, err
}

// measure runs t without mutants, and fills in what it uses and reaches.
func (s suite) measure(t *test) error {
	name := filepath.Join(s.binaries, "reached")
	if err := os.WriteFile(name, make([]byte, chosen.Max), 0o600); err != nil {
		return err
	}
	var printed bytes.Buffer
	result, used, err := s.run(t, chosen.ReachedVariable+"="+name, limitWithoutMutants, &printed)
	if err != nil {
		return err
	}
	if result != passed {
		return fmt.Errorf("%s %s without a mutant:\n%s", t, result, &printed)
	}
	reached, err := os.ReadFile(name)
	t.Usage, t.Reached = used, nil
	for number, mark := range reached {
		if mark != 0 {
			t.Reached = append(t.Reached, number)
		}
	}
	return err
}

// try runs t with mutants of different functions enabled together.
func (s suite) try(t *test, mutants []*mutant, limit usage) (outcome, error) {
	enable := chosen.EnableVariable + "="
	for _, m := range mutants {
		enable += fmt.Sprintf(" %d:%d", m.functionNumber, m.number)
	}
	result, _, err := s.run(t, enable, limit, nil)
	return result, err
}

// run gives the test a temporary directory of its own, since a mutant leaves files behind.
func (s suite) run(t *test, variable string, limit usage, printed io.Writer) (outcome, usage, error) {
	temp, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return "", usage{}, err
	}
	defer os.RemoveAll(temp)
	flags := []string{"-test.run=^" + t.Name + "$", "-test.short", "-test.failfast", "-test.paniconexit0"}
	cmd := exec.Command(s.binary(t.Package), append(flags, t.Flags...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Join(s.tree, t.Package), printed, printed
	cmd.Env = append(append(os.Environ(), fixedSeeds...), variable, "TMPDIR="+temp, "NIGHTLY=", "SLOW_TESTS=1", "GOMAXPROCS=1",
		"RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s") // a saved failure would fail later runs too
	return runWithin(cmd, limit)
}
