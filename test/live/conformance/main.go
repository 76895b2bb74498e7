// Command conformance checks that lock clients keep the contract in its README.md. It runs the
// same scenarios against each client through an adapter program, as README.md describes.
//
// Start reading at scenarios.go. A scenario acts in a scene (scene.go), which has servers, a
// proxy, the adapter's process (adapter.go, call.go) and a rival for the key (rival.go).
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"

	"ticketing/test/kit/tempdir"
)

// options are the command line.
type options struct {
	clients   []string // names of adapters in the repository
	command   []string // or the command of any other adapter
	run, skip *regexp.Regexp
	both      bool
	mutations bool
	seed      uint64
	schedules int
	parallel  int
	pace      int
	verbose   bool
	ticketd   string
}

func main() {
	tempdir.PreferMemory()
	err := run(os.Args[1:])
	if err != nil && !errors.Is(err, errReported) {
		fmt.Fprintln(os.Stderr, "conformance:", err)
	}
	if err != nil {
		os.Exit(1)
	}
}

func run(args []string) error {
	o, err := parseOptions(args)
	if err != nil {
		return err
	}
	clients, err := findClients(o)
	if err != nil {
		return err
	}
	dir := os.Getenv(workDirVariable)
	if dir == "" {
		return prepareAndIsolate(o, clients)
	}
	w, err := newWorld(o, dir)
	if err != nil {
		return err
	}
	defer w.close()
	if o.mutations {
		return checkMutations(w)
	}
	return checkClients(w, clients)
}

func parseOptions(args []string) (o options, err error) {
	flags := flag.NewFlagSet("go run ./test/live/conformance [flags] [-- ADAPTER COMMAND]", flag.ExitOnError)
	clients := flags.String("clients", "", "adapters in "+adaptersDir+", separated by commas (default without a command: all, but nightly ones only with -both)")
	only := flags.String("run", "", "run only the scenarios whose RULE/SCENARIO matches this regular expression")
	skip := flags.String("skip", "^$", "leave out the scenarios whose RULE/SCENARIO matches this regular expression")
	flags.BoolVar(&o.both, "both", false, "run each scenario against a standalone server and against a cluster, where it fits both")
	flags.BoolVar(&o.mutations, "mutations", false, "check that each rule's scenarios catch its mutations of the Go client")
	flags.Uint64Var(&o.seed, "seed", 0, "the seed of the first random schedule; the others count up from it (default: a random one)")
	flags.IntVar(&o.schedules, "schedules", 3, "how many random schedules each client gets")
	flags.IntVar(&o.parallel, "parallel", 96, "how many scenarios run at a time")
	flags.IntVar(&o.pace, "pace", 1, "multiply leases and time limits by this, for a slow machine")
	flags.BoolVar(&o.verbose, "v", false, "print the transcript of every scenario")
	flags.StringVar(&o.ticketd, "ticketd", "", "the server program (default: build it)")
	_ = flags.Parse(args) // it exits after an error

	o.seed = cmp.Or(o.seed, uint64(rand.Uint32()))
	o.command = flags.Args()
	o.clients = slices.Collect(strings.FieldsFuncSeq(*clients, func(r rune) bool { return r == ',' }))
	switch {
	case o.parallel < 1 || o.pace < 1:
		return o, errors.New("-parallel and -pace must be at least 1")
	case o.schedules < 0:
		return o, errors.New("-schedules must not be negative")
	case o.mutations && len(o.command)+len(o.clients) > 0:
		return o, errors.New("-mutations is for the Go client, and takes no adapter")
	}
	if o.run, err = regexp.Compile(*only); err != nil {
		return o, fmt.Errorf("-run: %w", err)
	}
	if o.skip, err = regexp.Compile(*skip); err != nil {
		return o, fmt.Errorf("-skip: %w", err)
	}
	if len(o.selected()) == 0 {
		return o, errors.New("no scenario matches -run and -skip")
	}
	return o, nil
}

// scenarios returns all scenarios, beginning with the random schedules, which take longest.
func (o options) scenarios() (all []scenario) {
	for i := range uint64(o.schedules) {
		all = append(all, scheduleScenario(o.seed+i))
	}
	return append(all, allScenarios()...)
}

// selected returns the scenarios that -run and -skip leave.
func (o options) selected() []scenario {
	return slices.DeleteFunc(o.scenarios(), func(s scenario) bool {
		return !o.run.MatchString(s.String()) || o.skip.MatchString(s.String())
	})
}
