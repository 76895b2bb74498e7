// Compare measures ticketd beside Redis, etcd, ZooKeeper and another ticketd on this machine.
// It appends every figure and its command to benchmarks/results, and generates
// benchmarks/RESULTS.md, the charts and the figures in README.md from that data.
// The script benchmarks/run builds it and describes its arguments; plan.go lists
// what is measured.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	if err := run(os.Args[1:]); err != nil {
		log.Fatal("compare: ", err)
	}
}

func run(args []string) error {
	c := newComparison("bin", "benchmarks/out/scratch", fullSize, log.Printf)
	take := func(word string) bool {
		found := len(args) > 0 && args[0] == word
		if found {
			args = args[1:]
		}
		return found
	}
	onlyNeeds := take("needs")
	home, readme := "benchmarks", "README.md"
	if c.machine.Short = take("short"); c.machine.Short {
		c.size, home, readme = shortSize, "benchmarks/out/short", ""
	}
	c.unpinned = take("unpinned")
	var parts []part
	var action func() error
	var err error
	switch {
	case slices.Equal(args, []string{"draw"}):
		action = func() error { return errors.Join(draw(home, readme), drawFaults()) }
	case take("guard"):
		var plan guardPlan
		plan, err = planGuard(args, buildNamed)
		parts = c.guardParts(plan)
		action = func() error { return c.guard(plan) }
	case take("faults"):
		var plan faultPlan
		plan, err = planFaults(args)
		parts = plan.parts()
		action = func() error { return c.compareFaults(plan) }
	case slices.Equal(args, []string{"prune"}):
		action = func() error { return prune(home, readme) }
	case take("figure"):
		parts, err = c.chooseFigure(args)
		action = func() error { return c.runAndPrint(parts, goalsNamed(args)) }
	default:
		if len(args) == 0 {
			args = usualGroups
		}
		parts, err = c.choose(args)
		action = func() error { return c.runAndDraw(parts, goalsNamed(args), home, readme) }
	}
	if err != nil {
		return err
	}
	if onlyNeeds {
		_, err := fmt.Println(strings.Join(needs(parts), " "))
		return err
	}
	return action()
}

// needs names the kinds of server and the languages in parts, for which benchmarks/run provides programs.
func needs(parts []part) (names []string) {
	for _, p := range parts {
		for _, s := range p.servers {
			names = append(names, s.target)
			if s.library != nil {
				names = append(names, s.library.language)
			}
			if s.proxy != "" {
				names = append(names, s.proxy)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// runAndPrint prints the verdict on each of goals or, if there are none, each ratio.
func (c *comparison) runAndPrint(parts []part, goals []goal) error {
	if len(goals) == 0 {
		return c.run(parts, printRatios)
	}
	var measured results
	err := c.run(parts, func(records results) error {
		measured = append(measured, records...)
		return nil
	})
	fmt.Println(strings.Join(measured.verdicts(goals), "\n"))
	return err
}

func (c *comparison) runAndDraw(parts []part, goals []goal, home, readme string) error {
	var saved results
	err := c.run(parts, func(records results) error {
		saved = append(saved, records...)
		return records.appendTo(home)
	})
	if len(saved) == 0 {
		return err
	}
	for _, line := range slices.Concat(saved.againstBaseline(), saved.verdicts(goals)) {
		c.logf("%s", line)
	}
	err = errors.Join(err, draw(home, readme))
	if c.machine.Short {
		c.logf("This was a short run: its figures are too rough to quote.")
	}
	c.logf("The results are in %s/RESULTS.md, the data and charts in %[1]s/results.", home)
	return err
}

// usualGroups are those that the pages need most.
var usualGroups = []string{"ordinary", "recommended", "peers", "applications", "fleet", "fleet-costs"}

// choose returns the named parts and groups, and the parts of the named goals.
func (c *comparison) choose(names []string) (chosen []part, err error) {
	runs, err := fleetRuns()
	if err != nil {
		return nil, err
	}
	names = slices.Clone(names)
	for i, name := range names {
		if name == "storm" { // release 1.1.0 also measured mass expiry under this name
			names[i] = "mass-expiry"
		}
	}
	chosen, known := c.ordinaryParts(goalsNamed(names)), goalNames()
	for _, group := range []struct {
		name  string
		parts []part
	}{
		{"recommended", c.recommendedParts()},
		{"peers", c.parts()}, {"applications", c.applicationParts()}, {"baseline", c.baselineParts()}, {"cliffs", c.cliffParts()},
		{"fleet", c.fleetParts(fleetRows, runs)}, {"fleet-large", c.fleetParts(largeFleetRows, runs)}, {"fleet-costs", c.fleetCostParts(runs)},
		{"neighbours", c.neighbourParts()},
	} {
		known = append(known, group.name)
		for _, p := range group.parts {
			if !slices.Contains(known, p.name) {
				known = append(known, p.name)
			}
			if slices.Contains(names, group.name) || slices.Contains(names, p.name) {
				chosen = append(chosen, p)
			}
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown part %q: use short, unpinned, figure, draw, prune, guard, faults, or some of %s", name, strings.Join(known, ", "))
		}
	}
	return chosen, nil
}

// chooseFigure returns the parts of some goals, another whole part, or one of throughputParts with only one of its loads.
func (c *comparison) chooseFigure(args []string) ([]part, error) {
	names := goalNames()
	if len(args) > 0 && !slices.ContainsFunc(args, func(arg string) bool { return !slices.Contains(names, arg) }) {
		return c.ordinaryParts(goalsNamed(args)), nil
	}
	for _, p := range slices.Concat(c.recommendedParts(), c.applicationParts(), c.baselineParts(), c.neighbourParts()) {
		if slices.Equal(args, []string{p.name}) {
			return []part{p}, nil
		}
		names = append(names, p.name)
	}
	for _, p := range c.throughputParts() {
		for _, l := range shapes {
			if slices.Equal(args, []string{p.name, fmt.Sprint(l.conns, "x", l.pipeline)}) {
				return []part{c.narrow(p, l)}, nil
			}
		}
	}
	return nil, errors.New("usage: figure memory|disk|three|tls 1x1|64x1|64x16|16x128, or figure " + strings.Join(names, "|"))
}

// narrow leaves a part only its lock servers and the given loads.
func (c *comparison) narrow(p part, loads ...load) part {
	p.measure = c.rounds
	p.servers = slices.DeleteFunc(p.servers, func(s *server) bool { return s.target == "echo" || s.target == "disk" })
	each(p.servers, loads...)
	return p
}

func printRatios(records results) error {
	for _, r := range records {
		if p := records.against(r.key()); p != nil && r.Target != "ticketd" && p.Peer.Variant == r.Variant {
			fmt.Println(p.line())
		}
	}
	return nil
}

// draw regenerates the report and charts in home, and the figures in readme, if any.
func draw(home, readme string) error {
	all, err := readResults(home)
	if err != nil {
		return err
	}
	err = errors.Join(writeReport(all, filepath.Join(home, "RESULTS.md")), drawCharts(all, filepath.Join(home, "results")))
	if readme != "" {
		err = errors.Join(err, updateSummary(all, readme))
	}
	return err
}
