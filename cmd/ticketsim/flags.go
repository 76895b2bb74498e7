package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/cmd/internal/rawargs"
	"ticketing/test/model/mutation"
	"ticketing/test/model/mutation/active"
	"ticketing/test/model/sim"
)

// The flags in a group need a single run.
type flags struct {
	Seed    uint64        `help:"Seed of the simulation, or of the first of several." default:"1"`
	Seeds   int           `help:"Number of simulations to run, starting at --seed." default:"1"`
	For     time.Duration `help:"Run as many simulations as fit in this time, starting at --seed. Takes precedence over --seeds." placeholder:"60s"`
	Changes bool          `help:"Change the members in every simulation. Without it, a third of them do."`
	GoBack  bool          `help:"Put the members back to earlier states in every simulation. Without it, 15% of them do."`
	Load    bool          `help:"Overload a cluster of finite speed, and look for clients that pay for the load of others."`
	Shrink  bool          `help:"If a run fails, search for one that fails alike with fewer faults, clients and requests in less time, and show that."`
	Bug     string        `help:"Enable this mutation; 'help' lists them." placeholder:"NAME"`
	Canary  bool          `help:"Require each mutation, or just --bug, to be caught by the check named for it: with its recorded seed, or else within --seeds simulations."`

	Explore *string `help:"Instead of simulating, try every order of events in the replicated log, within small or large bounds." enum:"small,large" placeholder:"SIZE"`

	Record   bool `help:"With --canary, replace the recorded seeds that missed, in test/model/mutation/bugs."`
	Coverage bool `help:"Print how often each situation occurred, and in how many simulations."`

	Verbose bool     `group:"show" short:"v" help:"Print every event."`
	Key     []string `group:"show" help:"Print only the events of these keys." placeholder:"KEY"`
	Request []int    `group:"show" help:"Print only the events of the requests with these numbers." placeholder:"N"`
	HTML    string   `group:"show" help:"Write a timeline to this file." placeholder:"FILE"`

	Faults      []string      `group:"reduce" help:"Inject only the faults with these numbers, or 'none'." placeholder:"N"`
	Clients     []string      `group:"reduce" help:"Run only the clients with these numbers, or 'none'." placeholder:"N"`
	Tasks       int           `group:"reduce" help:"Limit each client to this many concurrent requests." placeholder:"N"`
	MaxRequests int           `group:"reduce" help:"Acquire nothing more after this many requests." placeholder:"N"`
	Idle        time.Duration `group:"reduce" help:"Send no requests before this time." placeholder:"TIME"`
	Skip        time.Duration `group:"reduce" help:"Skip this much of the fault schedule, so that later faults come earlier." placeholder:"TIME"`
	HealAt      time.Duration `group:"reduce" help:"End all faults at this time." placeholder:"TIME"`

	reduction sim.Reduction
}

func parse(args []string, stdout, stderr io.Writer) (*flags, error) {
	var f flags
	parser := kong.Must(&f, kong.Name("ticketsim"), kong.Writers(stdout, stderr), rawargs.Option(),
		kong.Groups{"show": "Showing a single run:", "reduce": "Reducing a single run (--shrink finds these):"},
		kong.Description("Deterministic cluster simulator: the same seed always gives the same run."))
	ctx, err := parser.Parse(args)
	if err != nil {
		return nil, err
	}
	for _, given := range ctx.Path {
		if given.Flag == nil {
			continue
		}
		if other := f.overriding(given.Flag); other != "" {
			return nil, fmt.Errorf("--%s has no effect with %s", given.Flag.Name, other)
		}
		if v := given.Flag.Target; v.CanInt() && v.Int() <= 0 {
			return nil, fmt.Errorf("--%s must be positive", given.Flag.Name)
		}
	}
	if err := f.checkBug(); err != nil {
		return nil, err
	}
	return &f, f.reduce()
}

// overriding names the flag that would leave a given one without effect, if any.
func (f *flags) overriding(given *kong.Flag) string {
	single := given.Group != nil
	switch name := given.Name; {
	case f.Bug == "help" && name != "bug":
		return "--bug help"
	case f.Explore != nil && name != "explore" && name != "bug":
		return "--explore"
	case f.Canary && (single || name == "shrink" || name == "changes" || name == "go-back" || name == "coverage" || name == "load"):
		return "--canary"
	case f.Load && (single && name != "verbose" || name == "shrink" || name == "changes" || name == "go-back" || name == "coverage"):
		return "--load"
	case f.Coverage && single:
		return "--coverage"
	case f.For > 0 && single:
		return "--for"
	case f.Seeds > 1 && single:
		return "--seeds"
	case name == "skip" && isNone(f.Faults):
		return "--faults none"
	case (name == "tasks" || name == "max-requests" || name == "idle") && isNone(f.Clients):
		return "--clients none"
	}
	return ""
}

func (f *flags) checkBug() error {
	switch {
	case f.Bug == "help":
	case f.Record && !f.Canary:
		return errors.New("--record requires --canary")
	case f.Bug != "" && !slices.ContainsFunc(productBugs(), func(b mutation.Bug) bool { return b.Name == f.Bug }):
		return fmt.Errorf("unknown bug %q; --bug help lists them", f.Bug)
	case (f.Canary || f.Bug != "") && !active.Mutant:
		return errors.New("this build has no mutations: run make mutants, and use bin/mutant/ticketsim")
	}
	return nil
}

func (f *flags) reduce() (err error) {
	r := sim.Reduction{Tasks: f.Tasks, Requests: f.MaxRequests, Idle: sim.Time(f.Idle), Skip: sim.Time(f.Skip), HealAt: sim.Time(f.HealAt)}
	if r.Faults, err = numbers("--faults", f.Faults); err != nil {
		return err
	}
	if r.Clients, err = numbers("--clients", f.Clients); err != nil {
		return err
	}
	f.reduction = r
	opt := f.options()
	return opt.Validate(f.Seed)
}

func (f *flags) options() sim.Options {
	return sim.Options{Changes: f.Changes, GoBack: f.GoBack, Load: f.Load, Reduction: f.reduction}
}

func isNone(words []string) bool { return slices.Equal(words, []string{"none"}) }

func numbers(flag string, words []string) (list []int, err error) {
	if isNone(words) {
		return []int{}, nil
	}
	for _, word := range words {
		n, err := strconv.Atoi(word)
		if err != nil {
			return nil, fmt.Errorf("%s takes numbers or just 'none', not %q", flag, word)
		}
		list = append(list, n)
	}
	return list, nil
}

// command returns the command line that repeats a single run.
func (f *flags) command() string {
	line := fmt.Sprintf("ticketsim --seed %d", f.Seed)
	add := func(wanted bool, flag string, value any) {
		if wanted {
			line += fmt.Sprintf(" --%s %v", flag, value)
		}
	}
	if f.Changes {
		line += " --changes"
	}
	if f.GoBack {
		line += " --go-back"
	}
	if f.Load {
		line += " --load"
	}
	r := &f.reduction
	faults, clients := join(r.Faults) != "none", join(r.Clients) != "none"
	add(f.Bug != "", "bug", f.Bug)
	add(r.Faults != nil, "faults", join(r.Faults))
	add(r.Clients != nil, "clients", join(r.Clients))
	add(clients && r.Tasks != 0, "tasks", r.Tasks)
	add(clients && r.Requests != 0, "max-requests", r.Requests)
	add(clients && r.Idle != 0, "idle", time.Duration(r.Idle))
	add(faults && r.Skip != 0, "skip", time.Duration(r.Skip))
	add(r.HealAt != 0, "heal-at", time.Duration(r.HealAt))
	return line
}

// join is the inverse of numbers.
func join(list []int) string {
	if list != nil && len(list) == 0 {
		return "none"
	}
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(list), "[]"), " ", ",")
}
